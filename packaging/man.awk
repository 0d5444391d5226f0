# The manual page of a command from what its --help prints: awk -f man.awk -v name=fabric-events -v section=1 -v version=0.1.0 -v pages=…
# "pages" is what SEE ALSO names, with commas between.

function escaped(text) {
  gsub(/\\/, "\\e", text)
  gsub(/-/, "\\-", text)
  gsub(/`/, "\\(ga", text)
  gsub(/'/, "\\(aq", text)
  gsub(/\^/, "\\(ha", text)
  gsub(/~/, "\\(ti", text)
  # A period at the start of a line is a request.
  return (text ~ /^\./ ? "\\&" : "") text
}

function heading(text) {
  verbatim(0)
  if (part == "Usage") describe()
  print ".SH " text
}

# Lines that stay as they are.
function verbatim(on) {
  if (on && !asis) print ".PP\n.RS 4\n.nf"
  if (!on && asis) print ".fi\n.RE"
  asis = on
}

# The page's name and its subject, by which apropos(1) finds it.
function title(sentence) {
  sub(/[.:] .*/, "", sentence)
  sub(/[.:]$/, "", sentence)
  printf ".TH %s %s \"\" \"Fabric %s\" \"Fabric\"\n.nh\n.ad l\n", toupper(escaped(name)), section, version
  printf ".SH NAME\n%s \\- %s\n", escaped(name), escaped(sentence)
}

# Manual pages have the synopsis first, --help the description.
function describe(  i) {
  print ".SH DESCRIPTION"
  for (i = 1; i <= described; i++) {
    if (description[i] == "") { verbatim(0); print ".PP" }
    else { verbatim(description[i] ~ /^ /); print escaped(description[i]) }
  }
  verbatim(0)
}

/^[A-Z].*:$/ {
  next_part = substr($0, 1, length($0) - 1)
  if (next_part == "Usage") { title(description[1]); print ".SH SYNOPSIS" }
  else if (next_part != "Description") heading(toupper(next_part))
  part = next_part
  next
}

part == "Description" { description[++described] = substr($0, 3); next }

part == "Usage" && NF { print ".B " escaped(substr($0, 3)); next }

part == "Examples" && NF { verbatim(1); print escaped(substr($0, 3)); next }

# Options, arguments, commands: two columns, of which the second may go on below.
!NF { paragraph = 1; next }

/^  [^ ]/ {
  line = substr($0, 3)
  gap = match(line, /  +/)
  print ".TP\n.B " escaped(gap ? substr(line, 1, gap - 1) : line)
  if (gap) print escaped(substr(line, gap + RLENGTH))
  indent = gap + RLENGTH + 1
  paragraph = 0
  next
}

{
  line = substr($0, indent + 1)
  if (paragraph) print ".sp"
  if (line ~ /^ /) print ".br"
  print escaped(line)
  paragraph = 0
}

END {
  verbatim(0)
  if (pages != "") {
    count = split(pages, page, ",")
    print ".SH SEE ALSO"
    for (i = 1; i <= count; i++) {
      open = index(page[i], "(")
      printf ".BR %s %s%s\n", escaped(substr(page[i], 1, open - 1)), substr(page[i], open), i < count ? " ," : ""
    }
  }
}
