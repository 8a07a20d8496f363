/**
 * Claude Code reads a PDF with poppler's programs. They parse a file that the agent has chosen, so they run in the agent's
 * sandbox. The CLI passes the PDF as a descriptor, which the relay lacks, and wants the pages in its conversation's folder,
 * which that sandbox cannot write.
 */
const script = `name=\${0##*/} words=() prefix=
if [ "$name" = pdftoppm ] && [[ \${!#} = /* ]]; then prefix=\${!#}; set -- "\${@:1:$#-1}"; fi
for word; do
  if [[ $word =~ ^/proc/(self|[0-9]+)/fd/[0-9]+$ ]]; then exec <"$word"; words+=(-); else words+=("$word"); fi
done
[ -n "$prefix" ] || exec sh -c 'command -v "$0" >/dev/null && exec "$0" "$@"' "$name" "\${words[@]}"

folder=$(sh -c 'mktemp -d' </dev/null) || exit
sh -c 'pdftoppm "$@"' sh "\${words[@]}" "$folder/page"
code=$?
exec </dev/null
while read -r file; do
  [[ $file =~ ^page(-[0-9]+[.][a-z]+)$ ]] && sh -c 'cat "$0"' "$folder/$file" </dev/null >"$prefix\${BASH_REMATCH[1]}"
done < <(sh -c 'ls "$0"' "$folder")
sh -c 'rm -r "$0"' "$folder"
exit $code
`;

export const pdfScripts = { pdfinfo: script, pdftoppm: script, pdftotext: script };
