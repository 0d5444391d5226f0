using System.Text.Json;
using Fabric.Lab;

namespace Fabric.EndToEnd;

/// <summary>Nodes whose cluster is in an etcd of three members at their underlay; two of them unless said otherwise.</summary>
public class EtcdLab : EndToEndLab
{
    private const string Uri = "etcd://10.90.0.201:2379,10.90.0.202:2379,10.90.0.203:2379";

    private static readonly string[] Addresses = ["10.90.0.201", "10.90.0.202", "10.90.0.203"];

    public EtcdLab()
        : this(2)
    {
    }

    protected EtcdLab(int nodeCount, params (string Name, string Value)[] options)
        : base(nodeCount, [("cluster-store", Uri), ("lease-duration", "3s"), .. options])
    {
    }

    public LabEtcd Etcd { get; private set; } = null!;

    protected override string? Missing => base.Missing ?? LabEtcd.Missing;

    /// <summary>The last thing that the membership stream says of a node: <c>member-up/2</c> or the like.</summary>
    public string? LastOf(EndToEndNode node)
    {
        string? last = null;
        var commits = Etcd.Ctl("get", "--prefix", "--print-value-only", "/fabric/default/commit/membership/");
        foreach (var line in commits.Split('\n', StringSplitOptions.RemoveEmptyEntries))
        {
            using var commit = JsonDocument.Parse(line);
            foreach (var e in commit.RootElement.GetProperty("events").EnumerateArray())
            {
                if (e.GetProperty("payload").TryGetProperty("node", out var name) && name.GetString() == node.Lab.Name)
                    last = e.GetProperty("manifest").GetString();
            }
        }
        return last;
    }

    protected override void StartStore(LabUnderlay underlay)
    {
        foreach (var address in Addresses)
            underlay.Namespace.Ip("address", "add", $"{address}/24", "dev", LabUnderlay.Device);
        Etcd = LabEtcd.Start(underlay.Namespace, Addresses);
    }

    protected override void StopStore() => Etcd?.Dispose();
}
