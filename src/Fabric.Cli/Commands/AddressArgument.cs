using System.CommandLine;
using Fabric.CommandLine;
using Fabric.CommandLine.Commands;
using Fabric.CommandLine.Output;
using Fabric.Messages;

namespace Fabric.Cli;

/// <summary>The argument of a command that asks about one address. A name stands for its object's first address.</summary>
internal sealed class AddressArgument(CommonOptions common, HistoryOptions history, NameKinds kinds)
{
    private readonly NameArgument _name = new("ADDRESS", "The address, or its owner", NameKinds.Address | kinds);
    private readonly NamespaceOptions _namespaces = new(common, NamespaceUse.Names);

    public void AddTo(Command command)
    {
        command.Add(_name);
        _namespaces.AddTo(command);
    }

    /// <exception cref="CommandException">The name is invalid, or has no address.</exception>
    public async Task<IpAddress> ReadAsync(ParseResult parsed, CancellationToken cancellationToken)
    {
        var name = _namespaces.Read(parsed).ReadName(parsed, _name)!;
        if (name.Address is { } address)
            return address;
        var at = HistoryOptions.ParseBound(parsed.GetValue(history.At), history.At.Name, DateTimeOffset.UtcNow);
        using var lookup = await history.OpenLookupAsync(parsed, null, at, cancellationToken);
        var found = await lookup.ResolveAsync(name, mayBeService: kinds.HasFlag(NameKinds.Service));
        var addresses = found.Instances.SelectMany(instance => instance.Addresses).Distinct().ToList();
        if (addresses.Count == 0)
            throw new CommandException(ExitCode.Failure, $"{found.Name} has no address: name a pod or an address");
        if (addresses.Count > 1)
            ProgressLine.WriteMessage($"fabric: showing the first address of {found.Name}; the others are {string.Join(", ", addresses.Skip(1))}");
        return addresses[0];
    }
}
