using Fabric.Lab;

namespace Fabric.EndToEnd;

public sealed class LocalSupportBundleLab() : EndToEndLab(1);

/// <summary><c>fabric support-bundle --local</c>, on a node without Kubernetes.</summary>
[Trait("Tier", "all")]
public sealed class LocalSupportBundleTests(LocalSupportBundleLab lab) : IClassFixture<LocalSupportBundleLab>
{
    [SkippableFact]
    public Task The_files_are_in_a_folder_with_the_name_of_the_node() => lab.TestAsync(async () =>
    {
        var bundle = lab.First.LogFile + ".tar.gz";

        (await FabricTool.RunAsync(lab.First, "support-bundle", "--local", "--redact=false", bundle)).MustEndWith(0);

        var files = LabCommand.Run("tar", "-tzf", bundle);
        Assert.Contains($"nodes/{lab.First.Lab.Name}/journal.fabric-journal.gz", files, StringComparison.Ordinal);
        Assert.Contains($"nodes/{lab.First.Lab.Name}/flows.txt", files, StringComparison.Ordinal);
    });

    [SkippableFact]
    public Task By_default_no_file_has_the_name_of_the_node() => lab.TestAsync(async () =>
    {
        var bundle = lab.First.LogFile + ".default.tar.gz";

        (await FabricTool.RunAsync(lab.First, "support-bundle", "--local", bundle)).MustEndWith(0);

        var everything = LabCommand.Run("sh", "-c",
            """mkdir "$0.d"; tar -xzvf "$0" -C "$0.d"; find "$0.d" -type f -exec zcat -f {} + | tr -cd '[:print:]\n'""", bundle);
        Assert.Matches("nodes/node-[0-9a-f]{10}/journal.fabric-journal.gz", everything);
        Assert.DoesNotMatch($@"\b{lab.First.Lab.Name}\b", everything);
    });
}
