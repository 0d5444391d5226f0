namespace Fabric.Tidy;

public sealed class VocabularyTests
{
    private const string Generated = "src/Fabric.History/Bundles/vocabulary.printed.txt";

    private const string Header = "# The words that Fabric prints. make docs only adds words, because journals keep the texts of earlier releases.";

    /// <summary>A missing word would be redacted in Fabric's own messages, and in the values of its enums.</summary>
    [Fact]
    public void Redaction_knows_every_word_that_Fabric_prints()
    {
        var inManifests = Tree.Ending(".yaml").Under("k8s").SelectMany(file => PrintedWords.OfManifest(file.Text));
        var printed = PrintedWords.OfCode(Tree.CSharp.Under("src").Select(file => file.Text)).Union(inManifests).ToList();
        var path = Path.Combine(Tree.Root, Generated);
        if (Environment.GetEnvironmentVariable("FABRIC_WRITE_REFERENCE") == "1")
            File.WriteAllLines(path, [Header, .. File.ReadAllLines(path).Skip(1).Union(printed).Order(StringComparer.Ordinal)]);

        var missing = printed.Except(File.ReadLines(path)).ToList();

        Assert.True(missing.Count == 0, $"{Generated} lacks {string.Join(", ", missing)}: run make docs");
    }

    [Theory]
    [InlineData("""class Vault { int Salary { get; } void Pay(int wage) { var bonus = nameof(wage); } } // "secret" """, "")]
    [InlineData("""var text = $"pod {salary:yyyy}\nis {(paid ? "ready" : bonus)}";""", "is pod ready")]
    [InlineData("""var bytes = "route"u8;""", "route")]
    [InlineData("""var plugin = "host-local";""", "host host-local local")]
    [InlineData("enum Stage { NotReady }", "not ready")]
    [InlineData("class JournalException(ILogger<Bridge> vault);", "bridge exception journal")]
    [InlineData("[JsonSerializable(typeof(A))] class Json; record A(List<B> Peers); record B(int Mtu); record C(int Salary);", "mtu peers")]
    [InlineData("[JsonSerializable(typeof(A))] class Json; class A { public int Mtu { get; } [JsonIgnore] public int Wage => 1; int Bonus => 2; }", "mtu")]
    public void A_name_in_the_code_counts_only_if_it_is_printed(string source, string words) =>
        Assert.Equal(words, string.Join(' ', PrintedWords.OfCode([source]).Order(StringComparer.Ordinal)));
}
