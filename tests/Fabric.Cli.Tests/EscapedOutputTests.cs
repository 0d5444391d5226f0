using System.Diagnostics;
using System.Text.Json.Nodes;
using Fabric.CommandLine.Output;
using Fabric.CommandLine.Sources;
using Fabric.Diagnosis;
using Fabric.Kubernetes;
using Fabric.Messages;
using Fabric.TestSetup;

namespace Fabric.Cli.Tests;

public sealed class EscapedOutputTests
{
    [Fact]
    public void Escaping_is_readable_and_changes_nothing_else()
    {
        Assert.Equal(Marker.Escaped, Printable.Escape(Marker.Text));
        Assert.Equal(Marker.Escaped, Printable.Escape(Marker.Escaped));
        Assert.Equal("é ✓ → 日本 שלום 😀 \\", Printable.Escape("é ✓ → 日本 שלום 😀 \\"));
    }

    [Fact]
    public void Only_a_literal_breaks_a_line_and_values_are_aligned_after_escaping() =>
        Assert.Equal("a\\n  |  \\t|0a\n", Printed(output => output.Write($"{"a\n",-5}|{'\t',4}|{10:x2}\n")));

    [Fact]
    public void A_tables_columns_stay_aligned()
    {
        var table = new Table("NAME", "STATE");
        table.Add("a\e\nb", "up");
        table.Add("c", "down");

        Assert.Equal("NAME        STATE\na\\u001b\\nb  up\nc           down\n", Printed(output => table.Write(output)));
    }

    [Theory]
    [InlineData(Marker.Text, false)]
    [InlineData(Marker.Text, true)]
    [InlineData("a\nOWNLINE", false)]
    [InlineData("a\u202eb", false)]
    public void A_manifest_keeps_the_exact_keys_and_values(string value, bool isJson)
    {
        var text = Printed(output => output.WriteDocument(ManifestText.Format([new JsonObject { [value] = value }], isJson)));

        Marker.AssertHarmless(text);
        Assert.Equal(value, Assert.Single(YamlObjects.Read(text)).Object.GetProperty(value).GetString());
    }

    [Fact]
    public async Task A_pasted_argument_is_one_line_with_the_exact_value()
    {
        const string Value = $"it's \\n $HOME {Marker.Text}";
        var quoted = DiagnosisText.ShellQuote(Value);

        Marker.AssertHarmless(quoted);
        using var shell = Process.Start(new ProcessStartInfo("bash", ["-c", $"printf %s {quoted}"])
        {
            RedirectStandardOutput = true, Environment = { ["LC_ALL"] = "C.UTF-8" },
        })!;
        Assert.Equal(Value, await shell.StandardOutput.ReadToEndAsync());
    }

    [Fact]
    public void A_report_of_checks_shows_a_marker_as_text()
    {
        var report = new CheckReport(true, "image", [], [CheckResult.Pass("a", Marker.Text), CheckResult.Fail("b", Marker.Text, Marker.Text)], null);

        var text = Printed(output => CheckView.Write(report, usesHelm: true, isVerbose: true, output));

        Marker.AssertHarmless(text);
        Assert.Equal(3, text.Split(Marker.Escaped).Length - 1);
    }

    [Fact]
    public async Task A_support_bundles_text_files_are_escaped_and_its_JSON_keeps_the_exact_values()
    {
        using var bundle = new SupportBundle();
        var (archive, folder) = (Path.Combine(bundle.ScratchFolder, "bundle.tar.gz"), Path.Combine(bundle.ScratchFolder, "extracted"));
        var objects = new JsonObject { ["items"] = new JsonArray(), ["note"] = Marker.Text };
        await File.WriteAllTextAsync(Path.Combine(bundle.FolderOf("a"), "objects.json"), ClusterCollector.WithoutSecrets(objects.ToJsonString()));
        await File.WriteAllTextAsync(Path.Combine(bundle.FolderOf("a"), "agent.log"), "one \e[2J\r\n\ttwo\n");

        await bundle.SaveAsync(archive, CancellationToken.None);

        await SupportBundle.ExtractAsync(archive, (_, _) => folder, CancellationToken.None);
        Assert.Equal("one \\u001b[2J\\r\n\ttwo\n", await File.ReadAllTextAsync(Path.Combine(folder, "agent.log")));
        var json = await File.ReadAllTextAsync(Path.Combine(folder, "objects.json"));
        Marker.AssertHarmless(json);
        Assert.Equal(Marker.Text, $"{JsonNode.Parse(json)!["note"]}");
    }

    [Fact]
    public void A_condition_is_escaped_and_is_not_written_again()
    {
        var stored = new ObjectCondition(StatusPatch.Ready, "False", "Invalid") with { Message = Marker.Text };

        var (all, isSame) = StatusPatch.WithReadyCondition([stored], isReady: false, "Invalid", Marker.Text, DateTimeOffset.UnixEpoch);

        Assert.Equal((Marker.Escaped, true), ($"{all[0]!["message"]}", isSame));
    }

    [Fact]
    public void An_Events_message_is_escaped_before_it_is_truncated()
    {
        var warning = new EventObject(new ObjectMeta(), new InvolvedObject("v1", "Pod", "web"), "Invalid", Marker.Text + new string('\e', 900), "Warning",
            new EventSource("fabric-node"), null, null, 1, "fabric", "node-a");

        Assert.StartsWith(Marker.Escaped, warning.Message, StringComparison.Ordinal);
        Assert.Equal(1024, warning.Message.Length);
    }

    private static string Printed(Action<TextOutput> write)
    {
        using var text = new StringWriter();
        write(new TextOutput(text));
        return text.ToString();
    }
}
