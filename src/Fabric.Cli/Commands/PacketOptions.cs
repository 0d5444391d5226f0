using System.CommandLine;
using Fabric.CommandLine;
using Fabric.CommandLine.Commands;
using Fabric.History;

namespace Fabric.Cli;

/// <summary>The arguments of commands that ask about a packet.</summary>
internal sealed class PacketOptions
{
    private readonly Argument<string> _source = new("SRC") { Description = "The source: a pod (NAMESPACE/NAME) or an address" };
    private readonly Argument<string> _target = new("DST")
    {
        Description = "The destination: a pod, a Service (NAME alone in the source's namespace), or any IP address",
    };
    private readonly Option<string?> _protocol = new("--proto")
    {
        Description = "The protocol. Default: tcp with --port, otherwise icmp (ping)", HelpName = "tcp|udp|sctp|icmp",
    };
    private readonly Option<ushort?> _port = new("--port", "-p") { Description = "The destination port. Default: 80", HelpName = "N" };
    private readonly Option<bool> _new = new("--new") { Description = "The packet opens a connection (default)" };
    private readonly Option<bool> _established = new("--established") { Description = "The packet belongs to an established connection" };

    public PacketOptions() => _protocol.AcceptOnlyFromAmong("tcp", "udp", "sctp", "icmp");

    public void AddTo(Command command)
    {
        command.Add(_source);
        command.Add(_target);
        foreach (var option in (Option[])[_protocol, _port, _new, _established])
            command.Add(option);
    }

    /// <exception cref="CommandException">The arguments don't describe a valid packet.</exception>
    public PacketQuery ParseQuery(ParseResult parsed)
    {
        if (parsed.GetValue(_new) && parsed.GetValue(_established))
            throw new CommandException(ExitCode.Usage, "--new and --established exclude each other");
        return PacketDescription.Parse(parsed.GetValue(_source)!, parsed.GetValue(_target)!, parsed.GetValue(_protocol), parsed.GetValue(_port),
            parsed.GetValue(_established));
    }
}
