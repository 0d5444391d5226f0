using System.Globalization;
using System.Text.Json.Nodes;
using Fabric.Lab;

namespace Fabric.EndToEnd;

/// <summary>A node with bridges that its user has made, as ovs-cni's users have them.</summary>
public class UserBridgeLab() : EndToEndLab(1)
{
    public const string Bridge = "br1";

    /// <summary>The bridge of the examples with trunks.</summary>
    public const string Other = "mynet1";

    protected override void Prepare(EndToEndNode node)
    {
        node.Ovs.AddBridge(Bridge, "standalone");
        node.Ovs.AddBridge(Other, "standalone");
    }

    /// <summary>A pod with a configuration of type <c>ovs</c> for its interface <c>net1</c>.</summary>
    /// <param name="members">The configuration's members beside name, type and version, as JSON without braces.</param>
    public UserPod NewPod(string members, bool ipv6 = false) => new(First.NewPod(ipv6), members);

    public async Task<UserPod> AddPodAsync(string members, bool ipv6 = false)
    {
        var pod = NewPod(members, ipv6);
        await pod.AddAsync();
        return pod;
    }

    /// <summary>Columns of a port's row, as <c>ovs-vsctl</c> prints them.</summary>
    public string PortOf(string name, string columns) => First.Ovs.Vsctl("--columns=" + columns, "--bare", "list", "Port", name).Trim();

    /// <summary>The bridge that has a port; empty if there is none.</summary>
    public string BridgeOf(string port)
    {
        try
        {
            return First.Ovs.Vsctl("port-to-br", port).Trim();
        }
        catch (LabException)
        {
            return "";
        }
    }
}

[CollectionDefinition(nameof(UserBridgeLab))]
public sealed class UserBridgeLabFixture : ICollectionFixture<UserBridgeLab>;

/// <summary>A pod whose interface is on a bridge that is not Fabric's.</summary>
public sealed class UserPod(Pod pod, string members) : IDisposable
{
    public Pod Pod { get; } = pod;

    public LabNamespace Namespace => Pod.Namespace;

    public CniRun? Added { get; private set; }

    public string HostInterface => Added!.Json["interfaces"]![0]!["name"]!.GetValue<string>();

    public CniCall Call(string command, string ifName = "net1") => Pod.Call(command) with
    {
        IfName = ifName,
        CniVersion = "1.0.0",
        NetworkName = "mynet",
        Extra = $$"""{"type": "ovs", {{members}} }""",
    };

    public async Task<CniRun> AddAsync() => Added = (await Call("ADD").RunAsync()).MustSucceed();

    public Task<CniRun> CheckAsync() => (Call("CHECK") with { PrevResult = Added!.Json }).RunAsync();

    public Task<CniRun> DelAsync() => Call("DEL").RunAsync();

    /// <summary>Gives the interface an address, as a program in the pod does where there is no IPAM.</summary>
    public void SetAddress(string address) => Namespace.Ip("address", "add", address, "dev", "net1");

    /// <summary>Counts from now on the frames that the interface gets, by their 802.1Q tag; 0 is for untagged ones.</summary>
    public void CountFrames(params int[] vlans)
    {
        var rules = string.Concat(vlans.Select(v => v == 0
            ? "add rule netdev count in ether type != vlan counter comment \"0\"\n"
            : string.Create(CultureInfo.InvariantCulture, $"add rule netdev count in vlan id {v} counter comment \"{v}\"\n")));
        Namespace.Run(["nft", "-f", "-"], null,
            $"add table netdev count\nadd chain netdev count in {{ type filter hook ingress device net1 priority 0; }}\n{rules}");
    }

    /// <summary>How many frames with the tag have come.</summary>
    public int FramesOf(int vlan) => JsonNode.Parse(Namespace.Run("nft", "-j", "list", "table", "netdev", "count"))!["nftables"]!.AsArray()
        .Select(item => item!["rule"]).Where(rule => rule?["comment"]?.GetValue<string>() == vlan.ToString(CultureInfo.InvariantCulture))
        .Sum(rule => rule!["expr"]!.AsArray().Sum(e => e!["counter"]?["packets"]?.GetValue<int>() ?? 0));

    public void Dispose()
    {
        if (Added is not null && Pod.Node.IsServing)
            DelAsync().GetAwaiter().GetResult();
        Pod.Dispose();
    }
}
