using Fabric.History.Tests;
using Fabric.Messages;
using Fabric.Policy;
using Fabric.Ui.Journals;

namespace Fabric.Ui.Tests.Reach;

/// <summary>Journals of two nodes: default/web can reach default/db until a policy update changes the allowed port.</summary>
internal sealed class PolicyOutage : IAsyncDisposable
{
    public const string Client = "default/web";
    public const string Server = "default/db";

    private static readonly PolicyRef s_policy = new("NetworkPolicy", "default", "db");

    private readonly WrittenNode _a;
    private readonly WrittenNode _b;

    private PolicyOutage(WrittenNode a, WrittenNode b, JournalSource source) => (_a, _b, Source) = (a, b, source);

    public JournalSource Source { get; }

    /// <summary>The last moment at which the connection was allowed.</summary>
    public DateTimeOffset LastAllowedAt { get; private init; }

    /// <summary>The first moment at which the connection was denied.</summary>
    public DateTimeOffset FirstDeniedAt { get; private init; }

    public static async Task<PolicyOutage> CreateAsync()
    {
        var clock = new WrittenClock();
        var (a, b) = (await WrittenNode.MakeAsync(1, clock), await WrittenNode.MakeAsync(2, clock));
        await a.OpenTunnelAsync(b);
        await b.OpenTunnelAsync(a);
        await a.AttachAsync(Client);
        await b.AttachAsync(Server);
        await b.ChangePoliciesAsync(Allowing(5432, "NetworkPolicy default/db was created"));
        var lastAllowedAt = clock.Now;
        await b.ChangePoliciesAsync(Allowing(5433, "NetworkPolicy default/db changed"));
        var firstDeniedAt = clock.Now;
        await a.AttachAsync("default/other");
        return new PolicyOutage(a, b, await UiFixture.OpenAsync(a.Path, b.Path)) { LastAllowedAt = lastAllowedAt, FirstDeniedAt = firstDeniedAt };
    }

    public async ValueTask DisposeAsync()
    {
        await Source.DisposeAsync();
        await _a.DisposeAsync();
        await _b.DisposeAsync();
    }

    private static PoliciesChanged Allowing(ushort port, string because)
    {
        const string ClusterCidr = "10.244.0.0/16";
        return new PoliciesChanged(because,
            [
                new PolicyRule(1, s_policy, "ingress[0]", PolicyDirection.Ingress, PolicyTier.NetworkPolicy, 0, PolicyAction.Accept, null, [ClusterCidr],
                    [PortRange.Parse($"tcp/{port}")]),
            ],
            [], [new PeerSetChanged(ClusterCidr, [PolicyPeer.Parse(ClusterCidr)], [])], [],
            [new PodPolicies("default", "db", null, false, true, false, [new AppliedRule(1)]) { IngressPolicies = [s_policy] }], []);
    }
}
