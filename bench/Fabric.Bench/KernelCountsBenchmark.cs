using System.Net;
using System.Net.Sockets;
using System.Text.Json.Nodes;
using System.Text.RegularExpressions;
using Fabric.Lab;
using Fabric.Linux;

namespace Fabric.Bench;

/// <summary>
/// What a TCP connection between two pods of a node costs in the kernel datapath: conntrack entries, and conntrack lookups and recirculations for each
/// packet. These are counts, so an emulated guest gives the same figures as a real machine.
/// </summary>
internal static partial class KernelCountsBenchmark
{
    private const int RoundTrips = 200;

    private static readonly TimeSpan s_deadline = TimeSpan.FromSeconds(60);

    public static Task RunAsync(Results results) => LabDatapath.Default.IsKernel ? MeasureAsync(results) : Guest.RunAsync(results, null, "counts");

    private static Task<long> MeasureAsync(Results results) => ServiceBenchmark.RunAsync(0, (node, services) =>
    {
        node.StartAgent();
        using var client = LabNamespace.Create("client");
        using var server = LabNamespace.Create("server");
        node.Cni.Add("client", client);
        node.Cni.Add("server", server);
        var address = $"{JsonNode.Parse(server.Ip("-json", "-4", "address", "show", "dev", "eth0"))![0]!["addr_info"]![0]!["local"]}";
        using var listener = Open(server);
        listener.Bind(new IPEndPoint(IPAddress.Any, MadeUpServices.Port));
        listener.Listen();

        Count("pod to pod", address, MadeUpServices.Port);
        var clusterIp = services.Make(0, address);
        LabWait.Until(() => node.Node.Ovs.Ofctl("dump-flows", "br-fabric").Contains($"={clusterIp},", StringComparison.Ordinal), "the Service is served", s_deadline);
        // The datapath's flows of the first connection would still send the Service's packets to the host, until they are revalidated.
        node.Node.Ovs.Appctl("revalidator/purge");
        Count("Service by Fabric", clusterIp, 80);
        return Task.FromResult(0L);

        void Count(string path, string target, int port)
        {
            using var near = Open(client);
            near.Connect(IPAddress.Parse(target), port);
            using var far = listener.Accept();
            Report(results, node.Node.Ovs, $"kernel, {path}", near, far);
        }
    }, LabDatapath.Kernel);

    private static void Report(Results results, ScratchOvs ovs, string path, Socket client, Socket server)
    {
        // Until the datapath has all flows of an established connection.
        Exchange(client, server);
        var before = DatapathFlows(ovs);
        Exchange(client, server);
        var used = DatapathFlows(ovs).Select(flow => (Text: flow.Key, Packets: flow.Value - before.GetValueOrDefault(flow.Key))).ToList();

        double sent = used.Where(flow => FromPod().IsMatch(flow.Text)).Sum(flow => flow.Packets);
        var port = $"sport={((IPEndPoint)client.LocalEndPoint!).Port},";
        Add($"{path}: conntrack entries", ovs.Appctl("dpctl/dump-conntrack").Split('\n').Count(entry => entry.Contains(port, StringComparison.Ordinal)));
        Add("  conntrack lookups per packet", used.Sum(flow => flow.Packets * Lookup().Count(flow.Text)) / sent);
        Add("  recirculations per packet", used.Sum(flow => flow.Packets * Recirculation().Count(flow.Text)) / sent);

        void Add(string measure, double count) => results.Add(new ResultRow(measure, "", Math.Round(count, 1), null, null, "", null));
    }

    private static void Exchange(Socket client, Socket server)
    {
        var message = new byte[1];
        for (var i = 0; i < RoundTrips; i++)
        {
            client.Send(message);
            server.Receive(message);
            server.Send(message);
            client.Receive(message);
        }
    }

    /// <summary>The packets of each datapath flow, by its match and actions.</summary>
    private static Dictionary<string, long> DatapathFlows(ScratchOvs ovs) => FlowLine().Matches(ovs.Appctl("dpctl/dump-flows", "--names"))
        .ToDictionary(line => $"{line.Groups["match"]} {line.Groups["actions"]}", line => long.Parse(line.Groups["packets"].Value));

    private static Socket Open(LabNamespace at)
    {
        using var inside = NetworkNamespace.Open(at.NetnsPath);
        return inside.Run(() => new Socket(AddressFamily.InterNetwork, SocketType.Stream, ProtocolType.Tcp)
        {
            NoDelay = true, ReceiveTimeout = (int)s_deadline.TotalMilliseconds,
        });
    }

    [GeneratedRegex(@"^(?<match>.*), packets:(?<packets>\d+),.* (?<actions>actions:.*)$", RegexOptions.Multiline)]
    private static partial Regex FlowLine();

    [GeneratedRegex(@"recirc_id\(0\),.*in_port\((?!fabric-gw\))")]
    private static partial Regex FromPod();

    [GeneratedRegex(@"\bct\(")]
    private static partial Regex Lookup();

    [GeneratedRegex(@"\brecirc\(")]
    private static partial Regex Recirculation();
}
