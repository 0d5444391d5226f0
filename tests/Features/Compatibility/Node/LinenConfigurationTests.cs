using System.Text;
using Fabric.Agent.CniSpec;
using Fabric.Compatibility.Agent;
using Fabric.Messages;
using Fabric.Messages.Cni;

namespace Fabric.Node.Tests.Compatibility;

/// <summary>Configurations of the plugin Linen, with the result of the plugin "bridge" before it.</summary>
[Trait("Feature", "compatibility")]
public sealed class LinenConfigurationTests
{
    private const string Previous = """
        "prevResult":{"cniVersion":"1.0.0","interfaces":[{"name":"kbr0","mac":"02:00:00:00:00:01"},{"name":"veth1"},
          {"name":"eth0","sandbox":"/run/netns/x"}],"ips":[]}
        """;

    private static (LinenConfiguration? Configuration, CniError? Error) Read(string members)
    {
        var stdin = $"{{\"cniVersion\":\"1.0.0\",\"name\":\"pods\",\"type\":\"linen\",{members}}}";
        var frame = new CniRequestFrame("ADD", "c0ffee", "/run/netns/x", "eth0", "", "/opt/cni/bin", CniNetNs.Attached, Encoding.UTF8.GetBytes(stdin));
        return LinenConfiguration.Read(Assert.IsType<CniParseResult.Parsed>(CniRequest.Parse(frame, new CorrelationId("cni-1"))).Request, "br-fabric");
    }

    [Theory]
    [InlineData("""{"isMaster":true,"ovsBridge":"br1","vtepIPs":["10.0.0.2","10.0.0.3"],"controller":"192.0.2.1:6653"}""", true)]
    [InlineData("""{"isMaster":true,"ovsBridge":"br1","vtepIPs":["10.0.0.2","10.0.0.3"],"controller":"192.0.2.1:6653"}""", false)]
    public void Its_keys_are_read_below_runtimeConfig_and_beside_type(string keys, bool nested)
    {
        var (configuration, error) = Read($"{Previous},{(nested ? $"\"runtimeConfig\":{{\"ovs\":{keys}}}" : keys[1..^1])}");
        Assert.Null(error);
        Assert.Equal(("br1", "kbr0", "tcp:192.0.2.1:6653"),
            (configuration!.OvsBridge.Value, configuration.LinuxBridge.Value, configuration.Controller));
        Assert.Equal(["10.0.0.2", "10.0.0.3"], configuration.Vteps.Select(v => v.ToString()));
    }

    [Fact]
    public void Without_keys_the_bridge_is_br0_and_the_cluster_names_the_tunnels()
    {
        var (configuration, _) = Read(Previous);
        Assert.Equal(("br0", null, 0), (configuration!.OvsBridge.Value, configuration.Controller, configuration.Vteps.Length));
    }

    [Theory]
    [InlineData(""" "ovsBridge":"br-fabric" """, "ovsBridge = \"br-fabric\"")]
    [InlineData(""" "ovsBridge":"a-name-that-is-too-long" """, "ovsBridge = ")]
    [InlineData(""" "runtimeConfig":{"ovs":{"vtepIPs":"10.0.0.2"}} """, "runtimeConfig.ovs.vtepIPs = \"10.0.0.2\"")]
    [InlineData(""" "vtepIPs":["10.0.0.2/24"] """, "vtepIPs = \"10.0.0.2/24\"")]
    [InlineData(""" "runtimeConfig":{"ovs":{"controller":"192.0.2.1"}} """, "runtimeConfig.ovs.controller = \"192.0.2.1\"")]
    [InlineData(""" "isMaster":"yes" """, "isMaster = \"yes\"")]
    public void A_wrong_value_is_an_error_that_names_its_key(string members, string named)
    {
        var (configuration, error) = Read($"{Previous},{members}");
        Assert.Null(configuration);
        Assert.Equal(CniErrorCode.InvalidConfiguration, error!.Code);
        Assert.StartsWith(named, error.Message, StringComparison.Ordinal);
    }

    [Theory]
    [InlineData(""" "mtu":0 """, "prevResult is missing")]
    [InlineData(""" "prevResult":{"cniVersion":"1.0.0","interfaces":[{"name":"eth0","sandbox":"/run/netns/x"}]} """, "prevResult.interfaces")]
    public void Without_the_plugin_bridge_before_it_the_error_says_where_it_belongs(string members, string named)
    {
        var (_, error) = Read(members);
        Assert.StartsWith(named, error!.Message, StringComparison.Ordinal);
        Assert.Contains("put linen after it", error.Message, StringComparison.Ordinal);
    }
}
