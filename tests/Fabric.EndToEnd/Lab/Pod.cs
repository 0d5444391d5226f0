using System.Security.Cryptography;
using System.Text;
using Fabric.Lab;

namespace Fabric.EndToEnd;

/// <summary>A pod: a network namespace and what the ADD of its interface answered.</summary>
public sealed class Pod(EndToEndNode node, LabNamespace network, string containerId) : IDisposable
{
    public EndToEndNode Node { get; } = node;

    public LabNamespace Namespace { get; } = network;

    public string ContainerId { get; } = containerId;

    /// <summary>Further members of its network configuration, as the text of a JSON object.</summary>
    public string Extra { get; init; } = "{}";

    /// <summary>CNI_ARGS, for a pod that the Kubernetes API knows; null: those of a static pod, which needs no Pod object.</summary>
    public string? CniArgs { get; set; }

    /// <summary>A hash, as the kubelet makes it for a static pod.</summary>
    public string StaticUid => Convert.ToHexStringLower(SHA256.HashData(Encoding.UTF8.GetBytes(ContainerId)), 0, 16);

    /// <summary>What the last successful ADD answered.</summary>
    public CniRun? Added { get; private set; }

    public string Address => Added!.Address;

    /// <summary>The host's end of its veth pair.</summary>
    public string HostInterface => Added!.Json["interfaces"]![0]!["name"]!.GetValue<string>();

    /// <summary>Its first IPv6 address.</summary>
    public string AddressV6 => Added!.AddressAt(1);

    public CniCall Call(string command) => Node.Call(command) with
    {
        ContainerId = ContainerId,
        Extra = Extra,
        Netns = Namespace.NetnsPath,
        Args = CniArgs ?? $"IgnoreUnknown=1;K8S_POD_NAMESPACE=default;K8S_POD_NAME={ContainerId};K8S_POD_UID={StaticUid}",
    };

    public async Task<Pod> AddAsync()
    {
        Added = (await Call("ADD").RunAsync()).MustSucceed();
        return this;
    }

    /// <summary>Repeats an ADD that answers "try again later", as the kubelet does.</summary>
    public async Task AddWhenReadyAsync()
    {
        CniRun? run = null;
        await LabWait.UntilAsync(async () => (run = await Call("ADD").RunAsync()).Code != 11, $"{ContainerId} is attached", TimeSpan.FromMinutes(2));
        Added = run!.MustSucceed();
    }

    public Task<CniRun> DelAsync() => Call("DEL").RunAsync();

    public Task<CniRun> CheckAsync() => (Call("CHECK") with { PrevResult = Added!.Json }).RunAsync();

    /// <inheritdoc cref="LabPing.Pings"/>
    public bool Pings(string address, int? packetBytes = null) => Namespace.Pings(address, packetBytes);

    /// <inheritdoc cref="LabPing.MustPing"/>
    public void MustPing(string address, string? what = null, int? packetBytes = null) => Namespace.MustPing(address, what, packetBytes);

    public void Dispose()
    {
        // A pod that a test leaves attached would be in the way of the next one.
        if (Added is not null && Node.IsServing)
            Call("DEL").RunAsync().GetAwaiter().GetResult();
        Namespace.Dispose();
    }
}
