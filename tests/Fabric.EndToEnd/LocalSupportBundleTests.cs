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

        (await FabricTool.RunAsync(lab.First, "support-bundle", "--local", bundle)).MustEndWith(0);

        var files = LabCommand.Run("tar", "-tzf", bundle);
        Assert.Contains($"nodes/{lab.First.Lab.Name}/journal.fabric-journal.gz", files, StringComparison.Ordinal);
        Assert.Contains($"nodes/{lab.First.Lab.Name}/flows.txt", files, StringComparison.Ordinal);
    });
}
