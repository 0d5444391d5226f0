using System.Text.RegularExpressions;

namespace Fabric.Tidy;

public sealed partial class VocabularyTests
{
    private const string Generated = "src/Fabric.History/Bundles/vocabulary.generated.txt";

    /// <summary>A missing word would be redacted in Fabric's own messages, and in the values of its enums.</summary>
    [Fact]
    public void Redaction_knows_every_word_of_the_code_and_the_manifests()
    {
        var used = Tree.CSharp.Under("src").Concat(Tree.Ending(".yaml").Under("k8s"))
            .SelectMany(file => Word().Matches(NotWritten().Replace(file.Text, " ")), (_, word) => word.Value.ToLowerInvariant())
            .Where(word => word.Length > 1).Distinct().Order(StringComparer.Ordinal).ToList();
        var path = Path.Combine(Tree.Root, Generated);
        if (Environment.GetEnvironmentVariable("FABRIC_WRITE_REFERENCE") == "1")
            File.WriteAllLines(path, ["# Written by make docs.", .. used]);

        var missing = used.Except(File.ReadLines(path)).ToList();

        Assert.True(missing.Count == 0, $"{Generated} lacks {string.Join(", ", missing)}: run make docs");
    }

    /// <summary>Comments, and escape sequences in strings.</summary>
    [GeneratedRegex(@"^\s*(//|# ).*$|\\[nt]", RegexOptions.Multiline)]
    private static partial Regex NotWritten();

    [GeneratedRegex("[A-Z]+(?![a-z])|[A-Z]?[a-z]+")]
    private static partial Regex Word();
}
