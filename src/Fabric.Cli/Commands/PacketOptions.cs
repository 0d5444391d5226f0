using System.CommandLine;
using Fabric.CommandLine;
using Fabric.CommandLine.Commands;

namespace Fabric.Cli;

/// <summary>The arguments of commands that ask about a packet.</summary>
internal sealed class PacketOptions
{
    private readonly NameArgument _source = new("SRC", "The source", NameKinds.Source);
    private readonly NameArgument _target = new("DST", "The destination", NameKinds.Target);
    private readonly Option<string?> _protocol = new("--proto")
    {
        Description = "The protocol. Default: tcp with a port, otherwise icmp (ping)", HelpName = "tcp|udp|sctp|icmp",
    };
    private readonly Option<ushort?> _port = new("--port", "-p") { Description = "The destination port. Default: a Service's first, or 80", HelpName = "N" };
    private readonly Option<bool> _new = new("--new") { Description = "The packet opens a connection (default)" };
    private readonly Option<bool> _established = new("--established") { Description = "The packet belongs to an established connection" };
    private readonly NamespaceOptions _namespaces;

    public PacketOptions(CommonOptions common)
    {
        _namespaces = new NamespaceOptions(common, NamespaceUse.Names);
        _protocol.AcceptOnlyFromAmong("tcp", "udp", "sctp", "icmp");
    }

    public void AddTo(Command command)
    {
        command.Add(_source);
        command.Add(_target);
        foreach (var option in (Option[])[_protocol, _port, _new, _established])
            command.Add(option);
        _namespaces.AddTo(command);
    }

    /// <exception cref="CommandException">The arguments don't describe a valid packet.</exception>
    public NamedPacket Read(ParseResult parsed)
    {
        if (parsed.GetValue(_new) && parsed.GetValue(_established))
            throw new CommandException(ExitCode.Usage, "--new and --established exclude each other");
        var scope = _namespaces.Read(parsed);
        var selection = scope.ReadSubject(parsed, _source)!;
        var source = selection.Name!;
        var target = scope.ForTarget(source).ReadName(parsed, _target)!;
        target = target with { Port = target.ResolvePort(parsed.GetValue(_port)) };
        var inheritsNamespace = !scope.IsExplicit && _target.Syntax.Parse(_target.TextOf(parsed)!, "").Namespace == "";
        return new NamedPacket(source, target, parsed.GetValue(_protocol), parsed.GetValue(_established))
        {
            InheritsNamespace = inheritsNamespace, SourceKindError = selection.KindError,
        };
    }
}
