using Fabric.Datapath.Drivers;
using Fabric.Linux;
using Fabric.Linux.Nftables;

namespace Fabric.FlowRecords.Agent;

/// <summary>Makes the kernel's conntrack count the packets and bytes of new connections, for flow records.</summary>
public sealed record TrafficHostSetup(bool IsOn) : IHostSetup
{
    private const string Accounting = "net/netfilter/nf_conntrack_acct";

    public NodeRulesetSpec AddRules(NodeRulesetSpec spec) => spec;

    public void Apply(HostNetwork host, IHostSetup? previous)
    {
        if (!IsOn)
            return;
        try
        {
            host.Sysctls.Set(Accounting, "1", host.Changes);
        }
        catch (SystemCallException e)
        {
            // Pods work without it. Report it once.
            if (previous is null)
                host.Changes.Add($"flow records will have no packet or byte counts: {e.Message}");
        }
    }
}
