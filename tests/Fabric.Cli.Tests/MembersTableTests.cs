using Fabric.CommandLine.Output;
using Fabric.Messages;

namespace Fabric.Cli.Tests;

public sealed class MembersTableTests
{
    [Fact]
    public void A_member_whose_agent_is_unreachable_is_suspect_while_its_lease_lasts()
    {
        var member = new MemberEntry(NodeName.Parse("node-b"), "uid", 1, "up", "its lease is held", DateTimeOffset.UnixEpoch, "0.1.0", [], [],
            IsSingleton: false, IsDrained: false, IsFormer: false);

        Assert.Matches(@"node-b +up .*its lease is held", Row(member, unreachableFrom: []));
        Assert.Matches(@"node-b +suspect .*its lease has not expired", Row(member, unreachableFrom: ["node-a"]));
    }

    private static string Row(MemberEntry member, string[] unreachableFrom)
    {
        var agent = new AgentEntry("up", MemberSlot: 1, IsControl: false, [.. unreachableFrom], member.Since);
        using var output = new StringWriter();
        Tables.WriteMembers(
            new MembersResult(member.Since, NodeName.Parse("node-a"), null, [member with { Agent = agent }]), verbose: false, all: false, new TextOutput(output));
        return output.ToString();
    }
}
