using Fabric.Linux.Nftables;
using Fabric.Messages;

namespace Fabric.Diagnosis.Agent;

/// <summary>Finds the rules of other firewalls that drop packets, on the node and in its pods. Any thread.</summary>
internal sealed class FirewallTracer(TimeProvider time)
{
    private const int MaxDrops = 32;

    private static readonly TimeSpan s_pollInterval = TimeSpan.FromMilliseconds(250);

    /// <summary>Traces packets until each server has had a drop, or the time is over. A namespace without another program's table takes no time.</summary>
    /// <param name="found">Called with each new drop, on any thread.</param>
    /// <remarks>The trace has begun when this returns its task.</remarks>
    public async Task<List<FirewallDrop>> TraceAsync(
        LocalNetwork network, IReadOnlyCollection<TracedServer> servers, TimeSpan duration, Action<FirewallDrop>? found, CancellationToken cancellationToken)
    {
        var drops = new Dictionary<TracedDrop, FirewallDrop>();
        try
        {
            using var trace = Start(network, servers);
            var began = time.GetTimestamp();
            while (trace is not null && time.GetElapsedTime(began) < duration && servers.Except(drops.Keys.Select(drop => drop.Server)).Any())
            {
                await Task.Delay(s_pollInterval, time, cancellationToken).ConfigureAwait(false);
                foreach (var drop in trace.Read().Where(drop => drops.Count < MaxDrops && !drops.ContainsKey(drop)))
                {
                    var rule = drops.Values.Select(known => known.Rule).FirstOrDefault(known => IsRuleOf(known, drop)) ?? RuleOf(drop, network);
                    drops[drop] = new FirewallDrop(time.GetUtcNow(), network.Address, IpAddress.From(drop.Client), IpAddress.From(drop.Server.Address),
                        drop.Server.Port, drop.IsReply, rule);
                    found?.Invoke(drops[drop]);
                }
            }
        }
        catch (Exception e) when (LocalNetwork.IsKernelError(e))
        {
            // A diagnosis never says that a firewall is ruled out.
        }
        return [.. drops.Values];
    }

    private static PacketTrace? Start(LocalNetwork network, IReadOnlyCollection<TracedServer> servers)
    {
        using var ns = network.Open();
        return PacketTrace.Start(ns, servers);
    }

    private static bool IsRuleOf(FirewallRuleRef rule, TracedDrop drop) =>
        (rule.Family, rule.Table, rule.Chain, rule.Handle) == (drop.Family, drop.Table, drop.Chain, drop.Handle);

    private static FirewallRuleRef RuleOf(TracedDrop drop, LocalNetwork network)
    {
        const int MaxTextLength = 300;
        var rule = new FirewallRuleRef(drop.Family, drop.Table, drop.Chain, drop.Handle);
        // libnftables runs in the agent's process, so it never gets a pod's rules to parse.
        if (network.Sandbox is not null || drop.Handle == 0)
            return rule;
        try
        {
            using var nft = Nftables.Open();
            var text = nft.FindRule(drop.Family, drop.Table, drop.Chain, drop.Handle);
            return rule with { Text = text?.Length > MaxTextLength ? $"{text[..MaxTextLength]}…" : text };
        }
        catch (NftablesException)
        {
            return rule;
        }
    }
}
