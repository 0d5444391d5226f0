using System.Text.RegularExpressions;

namespace Fabric.EndToEnd;

[Collection(nameof(UserBridgeLab))]
[Trait("Feature", "compatibility")]
[Trait("Feature", "ovs-cni")]
public sealed partial class MultusGuideTests(UserBridgeLab lab)
{
    [SkippableFact]
    public Task The_guides_network_attachment_puts_a_pod_on_the_VLAN() => lab.TestAsync(async () =>
    {
        var config = Config().Match(Manual.Section("guides/secondary-interfaces.md", "With Multus")).Groups[1].Value;
        using var pod = await lab.First.AddPodAsync();
        var second = new MultusDelegate(pod, "vlan100", config, "net1");

        var result = (await second.AddAsync()).MustSucceed();

        Assert.Equal("172.16.33.20", result.Address);
        Assert.Equal("100", lab.PortOf(result.Json["interfaces"]![0]!["name"]!.GetValue<string>(), "tag"));
        (await second.DelAsync()).MustSucceed();
    });

    [GeneratedRegex("config: '(.*)'")]
    private static partial Regex Config();
}
