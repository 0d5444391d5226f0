using Fabric.History.Tests;
using Fabric.Messages;
using Fabric.Policy;
using Fabric.Ui.Journals;

namespace Fabric.Ui.Tests.Reach;

/// <summary>Journals of two nodes: default/web can reach default/db until a policy update changes the allowed port.</summary>
internal sealed class LostDatabase : IAsyncDisposable
{
    public const string Client = "default/web";
    public const string Server = "default/db";

    private static readonly PolicyRef s_policy = new("NetworkPolicy", "default", "db");

    private readonly WrittenNode _a;
    private readonly WrittenNode _b;

    private LostDatabase(WrittenNode a, WrittenNode b, JournalSource source) => (_a, _b, Source) = (a, b, source);

    public JournalSource Source { get; }

    /// <summary>The last moment at which the connection was allowed.</summary>
    public DateTimeOffset Whole { get; private init; }

    /// <summary>The first moment at which the connection was denied.</summary>
    public DateTimeOffset Lost { get; private init; }

    public static async Task<LostDatabase> TellAsync()
    {
        var clock = new WrittenClock();
        var (a, b) = (await WrittenNode.MakeAsync(1, clock), await WrittenNode.MakeAsync(2, clock));
        await a.OpenTunnelAsync(b);
        await b.OpenTunnelAsync(a);
        await a.AttachAsync(Client);
        await b.AttachAsync(Server);
        await b.ChangePoliciesAsync(Allowing(5432, "NetworkPolicy default/db was created"));
        var whole = clock.Now;
        await b.ChangePoliciesAsync(Allowing(5433, "NetworkPolicy default/db changed"));
        var lost = clock.Now;
        await a.AttachAsync("default/other");
        return new LostDatabase(a, b, await ShownStory.OpenAsync(a.Path, b.Path)) { Whole = whole, Lost = lost };
    }

    public async ValueTask DisposeAsync()
    {
        await Source.DisposeAsync();
        await _a.DisposeAsync();
        await _b.DisposeAsync();
    }

    private static PoliciesChanged Allowing(ushort port, string because)
    {
        const string Everybody = "10.244.0.0/16";
        return new PoliciesChanged(because,
            [
                new PolicyRule(1, s_policy, "ingress[0]", PolicyDirection.Ingress, PolicyTier.NetworkPolicy, 0, PolicyAction.Accept, null, [Everybody],
                    [PortRange.Parse($"tcp/{port}")]),
            ],
            [], [new PeerSetChanged(Everybody, [PolicyPeer.Parse(Everybody)], [])], [],
            [new PodPolicies("default", "db", null, false, true, false, [new AppliedRule(1)]) { IngressPolicies = [s_policy] }], []);
    }
}
