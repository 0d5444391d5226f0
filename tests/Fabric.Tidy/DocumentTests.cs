using System.Text.RegularExpressions;

namespace Fabric.Tidy;

/// <summary>Rules about what readers of the documents rely on.</summary>
public sealed partial class DocumentTests
{
    private readonly Findings _findings = new();

    [Fact]
    public void Every_link_leads_somewhere()
    {
        foreach (var file in Tree.Ending(".md"))
        {
            foreach (Match match in Link().Matches(WithoutCode(file.Text)))
            {
                var target = match.Groups["target"].Value;
                if (!Scheme().IsMatch(target) && Broken(file, target) is { } reason)
                    _findings.Add(file, file.LineOf(match.Index), $"({target}) {reason}: correct the link");
            }
        }
        _findings.AssertNone();
    }

    [Fact]
    public void A_page_of_the_manual_has_about_1200_words_at_most()
    {
        const int MaxWords = 1400;
        string[] parts = ["README.md", "docs/tutorial.md", "docs/concepts.md", "docs/install/", "docs/guides/", "docs/operate/"];
        foreach (var page in Tree.Ending(".md").Where(file => parts.Any(part => file.Path.StartsWith(part, StringComparison.Ordinal))))
        {
            if (page.Text.Split((char[]?)null, StringSplitOptions.RemoveEmptyEntries).Length is > MaxWords and var words)
                _findings.Add(page, 1, $"it has {words} words: split it, or move what is only looked up to docs/reference");
        }
        _findings.AssertNone();
    }

    [Fact]
    public void The_manual_uses_the_glossarys_terms()
    {
        foreach (var page in Tree.Ending(".md"))
        {
            foreach (Match term in RetiredTerm().Matches(WithoutCode(page.Text)))
                _findings.Add(page, page.LineOf(term.Index), $"'{term.Value}' is not a standard term: see the glossary in docs/concepts.md");
        }
        _findings.AssertNone();
    }

    [Fact]
    public void The_readme_links_to_every_page()
    {
        var readme = Tree.Files.Single(file => file.Path == "README.md");
        foreach (var page in Tree.Ending(".md").Under("docs/").Where(page => !page.Path.StartsWith("docs/decisions/", StringComparison.Ordinal)))
        {
            if (!readme.Text.Contains($"({page.Path})", StringComparison.Ordinal))
                _findings.Add(page, 1, "README.md has no link to it");
        }
        _findings.AssertNone();
    }

    [Fact]
    public void Every_alert_links_to_a_section_of_the_manual()
    {
        var (readme, alerts) = (Tree.Files.Single(file => file.Path == "README.md"), Tree.Ending("/alerts.yaml").Single());
        foreach (var alert in alerts.Text.Split("- alert: ").Skip(1))
            Assert.Null(Broken(readme, Assert.Single(alert.Split("runbook_url: ")[1..]).Split('\n')[0]));
    }

    [Fact]
    public void Every_page_that_code_or_a_manifest_names_exists()
    {
        foreach (var file in Tree.Texts.Except(Tree.Ending(".md")).Except(Tree.Texts.Under("tests/Fabric.Tidy/")))
        {
            foreach (var page in Page().Matches(file.Text).Where(page => !File.Exists(Path.Combine(Tree.Root, page.Value))))
                _findings.Add(file, file.LineOf(page.Index), $"{page.Value} does not exist");
        }
        _findings.AssertNone();
    }

    [Fact]
    public void No_file_names_a_folder_of_the_machine_it_was_written_on()
    {
        foreach (var file in Tree.Texts)
        {
            foreach (var (index, line) in file.Lines.Index())
            {
                if (HomeFolder().Match(line) is { Success: true } home)
                    _findings.Add(file, index + 1, $"{home.Value} exists on one machine only: make it relative or a parameter");
                else if (line.Contains(Tree.Root + "/", StringComparison.Ordinal))
                    _findings.Add(file, index + 1, $"{Tree.Root} exists on one machine only: make it relative to the file");
            }
        }
        _findings.AssertNone();
    }

    [Fact]
    public void White_space_is_clean()
    {
        foreach (var file in Tree.Texts.Where(file => !file.Path.EndsWith(".sln", StringComparison.Ordinal)))
        {
            foreach (var (index, line) in file.Lines.Index())
            {
                if (line.EndsWith('\r'))
                    _findings.Add(file, index + 1, "ends in CR LF: save with LF");
                else if (line.Length > 0 && char.IsWhiteSpace(line[^1]))
                    _findings.Add(file, index + 1, "ends in white space: trim it");
                else if (line.StartsWith('\t') && file.Path.EndsWith(".cs", StringComparison.Ordinal))
                    _findings.Add(file, index + 1, "indented by a tab: four spaces");
            }
            if (file.Text.Length > 0 && (!file.Text.EndsWith('\n') || file.Text.EndsWith("\n\n", StringComparison.Ordinal)))
                _findings.Add(file, file.Lines.Length, "must end in exactly one line feed");
        }
        _findings.AssertNone();
    }

    /// <summary>The reason why a relative link leads nowhere, or null.</summary>
    private static string? Broken(SourceFile from, string target)
    {
        var parts = target.Split('#', 2);
        var path = parts[0].Length == 0
            ? from.FullPath
            : Path.GetFullPath(Path.Combine(Path.GetDirectoryName(from.FullPath)!, Uri.UnescapeDataString(parts[0])));
        if (!Path.Exists(path))
            return "does not exist";
        if (parts.Length == 1 || !path.EndsWith(".md", StringComparison.Ordinal))
            return null;
        var headings = Heading().Matches(File.ReadAllText(path)).Select(heading => Anchor(heading.Groups["text"].Value));
        return headings.Contains(parts[1], StringComparer.Ordinal) ? null : $"has no heading '{parts[1]}'";
    }

    /// <summary>A heading's anchor as GitHub makes it: lower case, punctuation dropped, spaces to hyphens.</summary>
    private static string Anchor(string heading) =>
        NotInAnchor().Replace(heading.Trim().ToLowerInvariant(), "").Replace(' ', '-');

    /// <summary>The same text with code blanked, so that positions stay.</summary>
    private static string WithoutCode(string text) =>
        Code().Replace(text, match => string.Concat(match.Value.Select(letter => letter == '\n' ? '\n' : ' ')));

    [GeneratedRegex(@"\[[^\]\n]*\]\((?<target>[^)\s]+)(\s+""[^""]*"")?\)")]
    private static partial Regex Link();

    [GeneratedRegex(@"\b(ribbon|floating address|the tracker|network card|keeper|anew|in step|lets? go|mend|rests|seats?|holder of the singletons)\b")]
    private static partial Regex RetiredTerm();

    [GeneratedRegex("^[a-z][a-z0-9+.-]*:")]
    private static partial Regex Scheme();

    [GeneratedRegex(@"^#{1,6} +(?<text>.+?) *$", RegexOptions.Multiline)]
    private static partial Regex Heading();

    [GeneratedRegex(@"[^\p{L}\p{N}\- _]")]
    private static partial Regex NotInAnchor();

    [GeneratedRegex(@"^```.*?^```|`[^`\n]+`", RegexOptions.Multiline | RegexOptions.Singleline)]
    private static partial Regex Code();

    [GeneratedRegex(@"(?<![\w/])docs/[\w./-]+\.md")]
    private static partial Regex Page();

    [GeneratedRegex(@"(?<![\w.}])/(home|Users|root)/[\w.-]+")]
    private static partial Regex HomeFolder();
}
