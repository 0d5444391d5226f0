using System.Text.Json.Nodes;
using Fabric.Lab;

namespace Fabric.EndToEnd;

/// <summary>What the images of both architectures are made of, whatever this machine runs.</summary>
[Trait("Tier", "all")]
public sealed class ImageContentTests
{
    [SkippableTheory]
    [InlineData("fabric", "libc6 2.41", "libnftables1 1.1", "ca-certificates 20")]
    [InlineData("fabric-ovs", "libc6 2.41", "openvswitch-switch 3.5")]
    [InlineData("fabric-frr", "libc6 2.41", "frr 10.3")]
    public void The_SBOM_names_the_packages_of_Debian_13(string image, params string[] packages)
    {
        foreach (var folder in (string[])[LabCheckout.Out, Path.Combine(LabCheckout.Out, "arm64")])
        {
            var file = Path.Combine(folder, $"{image}-image.spdx.json");
            Skip.IfNot(File.Exists(file), $"{file} is not there (make image builds it)");
            var listed = JsonNode.Parse(File.ReadAllText(file))!["packages"]!.AsArray().Select(package => $"{package!["name"]} {package["versionInfo"]}");
            Assert.All(packages, package => Assert.Contains(listed, entry => entry.StartsWith(package, StringComparison.Ordinal)));
        }
    }
}
