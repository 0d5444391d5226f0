using System.Text.Json.Nodes;
using Fabric.Lab;

namespace Fabric.EndToEnd;

/// <summary>The CNI binary in the place of the plugin <c>loopback</c>, and the reference plugin.</summary>
[Trait("Feature", "cni")]
public sealed class CniLoopbackTests
{
    [SkippableTheory]
    [InlineData(false)]
    [InlineData(true)]
    public void It_brings_the_pods_loopback_device_up_without_an_agent(bool isReference)
    {
        Skip.If(LabRequirements.Missing is not null, LabRequirements.Missing);
        using var pod = LabNamespace.Create("pod", ipv6: true);
        pod.Ip("link", "set", "lo", "down");
        Assert.Throws<LabException>(() => Call("CHECK", pod.NetnsPath));

        Assert.Equal("0.4.0", $"{JsonNode.Parse(Call("ADD", pod.NetnsPath))!["cniVersion"]}");

        pod.MustPing("127.0.0.1");
        pod.MustPing("::1");
        Assert.Empty(Call("CHECK", pod.NetnsPath));
        Assert.Throws<LabException>(() => Call("ADD", "/nonexistent"));
        Assert.Empty(Call("DEL", pod.NetnsPath) + Call("DEL", ""));

        string Call(string command, string netns) => LabCommand.Run(isReference ? "/usr/lib/cni/loopback" : Shipped.Plugin, [], new Dictionary<string, string>
        {
            ["CNI_COMMAND"] = command, ["CNI_CONTAINERID"] = "c0ffee", ["CNI_NETNS"] = netns, ["CNI_IFNAME"] = "lo", ["CNI_PATH"] = "/opt/cni/bin",
        }, """{"cniVersion": "0.4.0", "name": "cni-loopback", "type": "loopback"}""");
    }
}
