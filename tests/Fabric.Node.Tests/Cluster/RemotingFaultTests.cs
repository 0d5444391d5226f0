using Fabric.Agent.Remoting;

namespace Fabric.Node.Tests;

public sealed class RemotingFaultTests
{
    [Fact]
    public void The_port_is_blamed_only_without_another_cause()
    {
        Assert.Equal("this agent has not joined the other agents: a webhook refuses", RemotingFault.Describe([], "a webhook refuses", null, 9442));
        Assert.Equal("no answer from b: not trusted", RemotingFault.Describe(["b"], null, "not trusted", 9442));
        Assert.Contains("TCP port 9442", RemotingFault.Describe(["b"], null, null, 9442), StringComparison.Ordinal);
    }
}
