using System.Globalization;

namespace Fabric.Kernel;

/// <summary>Connections of one kind from one client to one address of a Service, which <paramref name="Node"/> serves.</summary>
internal sealed record ServiceProbe(
    EndToEndNode Node, string Client, LabNamespace From, string ClientAddress, string Target, string Address, int Port, Protocol Protocol, int Bytes)
{
    /// <summary>With two endpoints, one of them gets less than a fifth of so many connections once in 3,000 times.</summary>
    public const int Many = 30;

    public required int Times { get; init; }

    /// <summary>Reports only how many endpoints have answered, because chance decides which one a client keeps.</summary>
    public bool HasAffinity { get; init; }

    /// <summary>The distinct outcomes, in words that name no node: <c>local sees client, remote sees gateway</c>; or the first error.</summary>
    public async Task<string> SendAsync()
    {
        var outcomes = new List<string>();
        for (var i = 0; i < Times; i++)
        {
            var answer = await Sockets.AskAsync(From, Protocol, Address, Port, Expect.PacketTimeout, Bytes);
            if (answer.TrimEnd().Split(' ') is not [var server, var source])
                return answer;
            outcomes.Add($"{(server.EndsWith(Node.Lab.Name, StringComparison.Ordinal) ? "local" : "remote")} sees {Role(source)}");
        }
        var counts = outcomes.CountBy(outcome => outcome, StringComparer.Ordinal).OrderBy(count => count.Key, StringComparer.Ordinal).ToList();
        return HasAffinity ? $"{counts.Count} endpoints"
            : string.Join(", ", counts.Select(count => count.Value * 5 < Times ? $"{count.Key} in {count.Value} of {Times}" : count.Key));
    }

    public override string ToString() => string.Create(CultureInfo.InvariantCulture, $"{Protocol}, {Bytes} bytes, from {Client} to {Target} {Address}");

    private string Role(string source)
    {
        var v6 = source.Contains(':', StringComparison.Ordinal);
        var block = v6 ? $"fd00:10:244:{Node.Lab.Index}::" : $"10.244.{Node.Lab.Index}.";
        return source == ClientAddress ? "client" : source == block + "1" ? "gateway" : source == block + "2" ? "host identity"
            : source == Node.Ip(v6) ? "node" : source is "169.254.1.3" or "100::3" ? "bridge" : source;
    }
}
