using System.Text.Json.Nodes;
using Fabric.Lab;

namespace Fabric.EndToEnd;

/// <summary>What the images are made of, whatever this machine runs.</summary>
[Trait("Tier", "all")]
public sealed class ImageContentTests
{
    public static TheoryData<string, string[]> Packages { get; } = new()
    {
        { "fabric", ["libc6 2.41", "libnftables1 1.1", "ca-certificates 20"] },
        { "fabric-ovs", ["libc6 2.41", "openvswitch-switch 3.5"] },
        { "fabric-frr", ["libc6 2.41", "frr 10.3"] },
    };

    [SkippableTheory]
    [MemberData(nameof(Packages))]
    public void The_SBOM_names_the_packages_of_Debian_13(string image, string[] packages) => MustList(LabCheckout.Out, image, packages);

    internal static void MustList(string folder, string image, string[] packages)
    {
        var file = Path.Combine(folder, $"{image}-image.spdx.json");
        Skip.IfNot(File.Exists(file), $"{file} is not there (make image builds it)");
        var listed = JsonNode.Parse(File.ReadAllText(file))!["packages"]!.AsArray().Select(package => $"{package!["name"]} {package["versionInfo"]}");
        Assert.All(packages, package => Assert.Contains(listed, entry => entry.StartsWith(package, StringComparison.Ordinal)));
    }
}
