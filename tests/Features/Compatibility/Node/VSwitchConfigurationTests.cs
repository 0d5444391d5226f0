using System.Text;
using Fabric.Agent.CniSpec;
using Fabric.Compatibility.Agent;
using Fabric.Messages;
using Fabric.Messages.Cni;

namespace Fabric.Node.Tests.Compatibility;

[Trait("Feature", "compatibility")]
public sealed class VSwitchConfigurationTests
{
    [Theory]
    [InlineData("k-vswitch-cni", 0, true)]
    [InlineData("fabric-cni", 1500, false)]
    public void Only_its_own_type_ignores_mtu_and_reads_isDefaultGateway(string type, int mtuBytes, bool isDefaultGateway)
    {
        var frame = new CniRequestFrame("ADD", "c0ffee", "/run/netns/x", "eth0", "", "/opt/cni/bin", CniNetNs.Attached,
            Encoding.UTF8.GetBytes($$"""{"name": "pods", "type": "{{type}}", "mtu": 1500, "isDefaultGateway": true}"""));
        var read = Assert.IsType<CniParseResult.Parsed>(
            CniRequest.Parse(frame, new CorrelationId("c1"), new VSwitchConfigurationReader())).Request.Configuration;
        Assert.Equal((mtuBytes, isDefaultGateway), (read.MtuBytes, read.IsDefaultGateway));
    }
}
