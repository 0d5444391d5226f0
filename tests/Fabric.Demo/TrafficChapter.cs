using System.Net;
using System.Text.Json.Nodes;

namespace Fabric.Demo;

/// <summary>Pods call each other as the tiers of an application do, and the flow records show it.</summary>
internal sealed class TrafficChapter(Report report, CancellationToken cancellationToken)
{
    private static readonly (string From, string To, int Calls)[] s_calls =
        [("a-1", "b-1", 40), ("a-2", "b-1", 25), ("a-2", "b-2", 10), ("b-1", "c-1", 60), ("b-2", "c-1", 5), ("b-2", "c-2", 15)];

    public async Task RunAsync(IReadOnlyList<Pod> pods, Wire wire)
    {
        var (named, asked) = (pods.ToDictionary(pod => pod.Name), pods[0].Node);
        var before = Connections(asked, "b-1", "c-1");
        var servers = pods.Select(pod => TcpEcho.Listen(pod.Net.Inside)).Append(TcpEcho.Listen(wire.Net.Inside)).ToList();
        try
        {
            await report.DoAsync($"making {s_calls.Sum(c => c.Calls) + 3} connections", async () =>
            {
                await Task.WhenAll(s_calls.Select(c => CallAsync(named[c.From], named[c.To].Address, c.Calls)));
                await CallAsync(named["c-2"], wire.Outside, 3);
            });
        }
        finally
        {
            servers.ForEach(server => server.Dispose());
        }
        var counted = await Wait.HoldsAsync(() => Connections(asked, "b-1", "c-1") - before == 60, TimeSpan.FromSeconds(15), cancellationToken);
        string[] arguments = ["observe", "--since", "10m", "--proto", "tcp", "--top", "pods", "--limit", "6"];
        report.Command($"fabric {string.Join(' ', arguments)}", asked.Fabric(arguments));
        report.Line();
        report.Expect(counted, "two nodes saw the 60 new connections from b-1 to c-1, and each counts once");
    }

    private async Task CallAsync(Pod from, IPAddress to, int count)
    {
        for (var call = 0; call < count; call++)
            await TcpEcho.CallAsync(from.Net.Inside, new IPEndPoint(to, TcpEcho.Port), cancellationToken);
    }

    private static int Connections(Node asked, string from, string to) =>
        JsonNode.Parse(asked.Fabric("observe", "--since", "1h", "--pod", from, "--proto", "tcp", "--top", "pods", "-o", "json"))!["top"]!.AsArray()
            .Where(pair => (string?)pair!["target"] == $"{Sandbox.PodNamespace}/{to}").Sum(pair => (int)pair!["counts"]!["connections"]!);
}
