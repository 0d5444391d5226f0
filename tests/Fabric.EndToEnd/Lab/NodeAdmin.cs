using System.Net;
using System.Text.Json;
using Fabric.Lab;
using Fabric.Messages;
using Fabric.Policy;

namespace Fabric.EndToEnd;

/// <summary>The cluster as an agent's admin socket tells it, and what operators ask it for.</summary>
internal static class NodeAdmin
{
    public static async Task<MembersResult> MembersAsync(EndToEndNode asked)
    {
        using var client = AdminClient.Connect(asked.Options["admin-socket"]);
        return JsonSerializer.Deserialize(await client.GetStringAsync(AdminPaths.Members), AdminJson.Default.MembersResult)!;
    }

    public static async Task<StatusResult> StatusAsync(EndToEndNode asked)
    {
        using var client = AdminClient.Connect(asked.Options["admin-socket"]);
        return JsonSerializer.Deserialize(await client.GetStringAsync(AdminPaths.Status), AdminJson.Default.StatusResult)!;
    }

    public static async Task<PoliciesResult> PoliciesAsync(EndToEndNode asked)
    {
        using var client = AdminClient.Connect(asked.Options["admin-socket"]);
        return JsonSerializer.Deserialize(await client.GetStringAsync(PolicyPaths.Policies), PolicyResultJson.Default.PoliciesResult)!;
    }

    public static async Task<NetworksResult> NetworksAsync(EndToEndNode asked)
    {
        using var client = AdminClient.Connect(asked.Options["admin-socket"]);
        return JsonSerializer.Deserialize(await client.GetStringAsync(AdminPaths.Networks), AdminJson.Default.NetworksResult)!;
    }

    public static async Task<MeshResult> MeshAsync(EndToEndNode asked)
    {
        using var client = AdminClient.Connect(asked.Options["admin-socket"]);
        return JsonSerializer.Deserialize(await client.GetStringAsync(AdminPaths.Mesh), AdminJson.Default.MeshResult)!;
    }

    public static async Task<MemberEntry?> MemberAsync(EndToEndNode asked, EndToEndNode member) =>
        (await MembersAsync(asked)).Members.FirstOrDefault(m => m.Node.Value == member.Lab.Name && !m.IsFormer);

    /// <summary>An operation by POST; the answer's text, whatever the status.</summary>
    public static async Task<(HttpStatusCode Status, string Text)> OperateAsync(EndToEndNode asked, string path)
    {
        using var client = AdminClient.Connect(asked.Options["admin-socket"]);
        using var response = await client.PostAsync(path, null);
        return (response.StatusCode, await response.Content.ReadAsStringAsync());
    }

    public static async Task MustOperateAsync(EndToEndNode asked, string path)
    {
        var (status, text) = await OperateAsync(asked, path);
        Assert.True(status == HttpStatusCode.OK, $"{path}: {status} {text}");
    }

    public static Task WaitForStateAsync(EndToEndNode asked, EndToEndNode member, string state) => LabWait.UntilAsync(
        async () => (await MemberAsync(asked, member))?.State == state, $"{member.Lab.Name} is {state}", TimeSpan.FromSeconds(60));

    /// <summary>Until each node sees all agents as reachable members.</summary>
    /// <remarks>A restarted agent answers before that, but drops out once more while its former incarnation is removed.</remarks>
    public static Task WaitForMembersAsync(IReadOnlyCollection<EndToEndNode> nodes) => LabWait.UntilAsync(async () =>
    {
        foreach (var node in nodes)
        {
            if ((await MembersAsync(node)).Members.Count(m => m.Agent is { Status: "up", UnreachableFrom.IsEmpty: true }) != nodes.Count)
                return false;
        }
        return true;
    }, $"{nodes.Count} agents are one cluster", TimeSpan.FromSeconds(90));

    /// <summary>Until these nodes agree that one of them runs the singletons.</summary>
    /// <remarks>A node names the last holder until the next one has spoken, and none at all if the last one was removed.</remarks>
    public static async Task<EndToEndNode> WaitForSingletonsAsync(IEnumerable<EndToEndNode> among)
    {
        EndToEndNode[] nodes = [.. among];
        EndToEndNode? holder = null;
        await LabWait.UntilAsync(async () =>
        {
            var names = new HashSet<string?>();
            foreach (var node in nodes)
                names.Add((await MembersAsync(node)).Members.SingleOrDefault(m => m.IsSingleton)?.Node.Value);
            holder = names.Count == 1 ? nodes.FirstOrDefault(n => names.Contains(n.Lab.Name)) : null;
            return holder is not null;
        }, $"{string.Join(", ", nodes.Select(n => n.Lab.Name))} agree which of them runs the singletons", TimeSpan.FromSeconds(120));
        return holder!;
    }

    /// <summary>Until each node has a tunnel to the other one, and the flows for it.</summary>
    public static Task WaitForTunnelsAsync(EndToEndNode one, EndToEndNode other, TimeSpan within) => LabWait.UntilAsync(
        async () => await HasTunnelAsync(one, other) && await HasTunnelAsync(other, one),
        $"{one.Lab.Name} and {other.Lab.Name} have tunnels to each other", within);

    private static async Task<bool> HasTunnelAsync(EndToEndNode node, EndToEndNode peer) =>
        (await node.StateAsync()).Tunnels.ContainsKey(new NodeName(peer.Lab.Name))
        && node.Flows().Any(f => f.Contains($"tun_src={peer.Lab.Address},", StringComparison.Ordinal));
}
