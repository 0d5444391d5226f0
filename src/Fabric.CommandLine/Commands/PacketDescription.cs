using Fabric.History;

namespace Fabric.CommandLine.Commands;

/// <summary>Parses the user's description of a packet.</summary>
public static class PacketDescription
{
    private const ushort DefaultPort = 80;

    /// <param name="source">A pod as NAMESPACE/NAME, or an address.</param>
    /// <param name="target">A pod, an address or a Service. A Service in the source's namespace needs only its name.</param>
    /// <param name="protocol">tcp, udp, sctp or icmp; null: TCP if there is a port, else a ping.</param>
    /// <param name="names">The names of the source and target arguments, for error messages.</param>
    /// <exception cref="CommandException">The arguments don't describe a valid packet.</exception>
    public static PacketQuery Parse(
        string source, string target, string? protocol, ushort? port, bool isEstablished = false, (string Source, string Target)? names = null)
    {
        var kind = protocol is not null ? ParseProtocol(protocol) : port is null ? PacketProtocol.Icmp : PacketProtocol.Tcp;
        if (kind == PacketProtocol.Icmp && port is not null)
            throw new CommandException(ExitCode.Usage, "a ping has no port: leave out --port or --proto icmp");
        var (sourceName, targetName) = names ?? ("SRC", "DST");
        var from = ParseEndpoint(source, sourceName);
        return new PacketQuery(
            from, ParseEndpoint(WithNamespace(target, from), targetName), kind, kind == PacketProtocol.Icmp ? null : port ?? DefaultPort, isEstablished);
    }

    /// <exception cref="CommandException">The protocol is not known.</exception>
    public static PacketProtocol ParseProtocol(string protocol) =>
        Enum.GetNames<PacketProtocol>().FirstOrDefault(name => name.Equals(protocol, StringComparison.OrdinalIgnoreCase)) is { } known
            ? Enum.Parse<PacketProtocol>(known)
            : throw new CommandException(ExitCode.Usage, $"'{protocol}' is not a supported protocol: use tcp, udp, sctp or icmp");

    /// <summary>Qualifies a bare Service name with the source pod's namespace.</summary>
    private static string WithNamespace(string target, PacketEndpoint source) =>
        source.Pod is { } pod && target.Length > 0 && target.All(c => char.IsAsciiLetterLower(c) || char.IsAsciiDigit(c) || c == '-')
            ? $"{pod[..pod.IndexOf('/')]}/{target}" : target;

    private static PacketEndpoint ParseEndpoint(string text, string name) =>
        PacketEndpoint.TryParse(text, out var end)
            ? end
            : throw new CommandException(ExitCode.Usage, $"{name} '{text}' is neither a pod, as in default/web-0, nor an address, as in 10.244.1.3");
}
