using Fabric.History.Tests;
using Fabric.Policy;

namespace Fabric.Browser;

/// <summary>
/// Journals of two nodes, whose pods have names that no page may take for anything but text. At 02:55 a policy locks the database.
/// </summary>
public sealed class MadeUpJournals : IAsyncLifetime
{
    public const string Client = "shop/checkout";
    public const string Database = "shop/database";

    private readonly List<WrittenNode> _nodes = [];

    /// <summary>Kubernetes refuses most of them, but nobody asks Kubernetes what is in a journal.</summary>
    public static IReadOnlyList<string> Names { get; } =
    [
        "shop/<script>window.broken=1</script>", "shop/\"onmouseover=\"window.broken=1", "shop/'&amp;<img src=x onerror=window.broken=1>",
        "shop/abc\u202Egnp.exe", $"shop/{new string('n', 253)}",
    ];

    public IEnumerable<string> Journals => _nodes.Select(n => n.Path);

    public async Task InitializeAsync()
    {
        var clock = new WrittenClock();
        foreach (var number in new[] { 1, 2 })
            _nodes.Add(await WrittenNode.MakeAsync(number, clock));
        await _nodes[0].OpenTunnelAsync(_nodes[1]);
        await _nodes[1].OpenTunnelAsync(_nodes[0]);
        clock.Pass(TimeSpan.FromMinutes(5));
        await _nodes[0].AttachAsync(Client);
        await _nodes[1].AttachAsync(Database);
        clock.Pass(TimeSpan.FromMinutes(50));
        var locked = new PodPolicies("shop", "database", null, AwaitsPolicies: false, IsIngressIsolated: true, IsEgressIsolated: false, [])
        {
            IngressPolicies = [new PolicyRef("NetworkPolicy", "shop", "lock-database")],
        };
        await _nodes[1].ChangePoliciesAsync(new PoliciesChanged("NetworkPolicy shop/lock-database changed", [], [], [], [], [locked], []));
        clock.Pass(TimeSpan.FromMinutes(5));
        foreach (var name in Names)
            await _nodes[0].AttachAsync(name);
    }

    public async Task DisposeAsync()
    {
        foreach (var node in _nodes)
            await node.DisposeAsync();
    }
}
