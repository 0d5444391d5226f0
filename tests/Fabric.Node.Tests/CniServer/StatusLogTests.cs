using Fabric.Lab;
using Fabric.Messages;
using Fabric.Node.Agent;

namespace Fabric.Node.Tests;

[Trait("Feature", "cni")]
public sealed class StatusLogTests
{
    [Fact]
    public void A_refused_STATUS_is_logged_as_an_error_only_after_the_agent_has_been_ready()
    {
        var said = new List<string>();
        var reports = new AgentTelemetry(new CallbackLogger(said.Add), null!, null);
        foreach (var code in (int[])[50, 50, 0, 50])
            reports.Answered("STATUS", null, null, CorrelationId.None, code, "no pod CIDR", TimeSpan.Zero);

        Assert.Equal(3, said.Count);
        Assert.Equal("CNI STATUS while starting: no pod CIDR", said[0]);
        Assert.Contains("error 50", said[2], StringComparison.Ordinal);
    }

    [Fact]
    public void A_failed_ADD_is_logged_with_its_pod()
    {
        var said = new List<string>();

        new AgentTelemetry(new CallbackLogger(said.Add), null!, null)
            .Answered("ADD", null, new PodRef("shop", "web", "uid"), CorrelationId.None, 11, "no address", TimeSpan.Zero);

        Assert.Contains("for pod shop/web: error 11", Assert.Single(said), StringComparison.Ordinal);
    }
}
