using System.CommandLine;

namespace Fabric.CommandLine.Commands;

/// <summary>The namespaces that a command line selects.</summary>
/// <param name="Name">The namespace of unqualified names.</param>
/// <param name="IsExplicit">Whether <c>-n</c> or a team's limits set it, rather than kubectl's context or the default.</param>
public sealed record NamespaceScope(string Name, bool IsExplicit)
{
    /// <summary>Whether <c>-A</c> was given.</summary>
    public bool IsAll { get; init; }

    /// <summary>The only namespace that a list shows; null for all.</summary>
    public string? Selected => IsExplicit ? Name : null;

    /// <summary>The scope of a destination: without <c>-n</c>, that is the source's namespace.</summary>
    public NamespaceScope ForTarget(EndpointName? source) => IsExplicit || source is null or { Kind: EndpointKind.Address or EndpointKind.Node }
        ? this
        : new NamespaceScope(source.Namespace, IsExplicit: false);

    /// <summary>Reads a name that must refer to one object.</summary>
    /// <param name="kinds">The accepted kinds, if the other arguments change them.</param>
    /// <returns>Null if it was not given.</returns>
    /// <exception cref="CommandException">The name is invalid here, or <c>-A</c> leaves its namespace open.</exception>
    public EndpointName? ReadName(ParseResult parsed, INameSymbol symbol, NameKinds? kinds = null) => Read(parsed, symbol, kinds) switch
    {
        { Namespace: EndpointName.AnyNamespace, Kind: not (EndpointKind.Address or EndpointKind.Node or EndpointKind.Domain) } =>
            throw new CommandException(ExitCode.Usage,
                $"'{symbol.TextOf(parsed)}' can't be looked up in all namespaces: use -n instead of -A, or write NAMESPACE/{symbol.TextOf(parsed)}"),
        { Namespace: EndpointName.AnyNamespace } name => name with { Namespace = Name },
        var name => name,
    };

    /// <summary>Reads a name that filters a list. With <c>-A</c>, an unqualified name matches in every namespace.</summary>
    /// <returns>Null if it was not given.</returns>
    /// <exception cref="CommandException">The name is invalid here.</exception>
    public NameSelection? ReadSelection(ParseResult parsed, INameSymbol symbol) => symbol.TextOf(parsed) switch
    {
        null => null,
        var text when symbol.Syntax.IsOther(text) => new NameSelection(text, null),
        var text when symbol.Syntax.KindErrorOf(text) is { } error =>
            new NameSelection(text, new EndpointName(EndpointKind.Any, text.Split('/')[0], text.Split('/')[1])) { KindError = error },
        var text => new NameSelection(text, Read(parsed, symbol, null)),
    };

    /// <summary>Like <see cref="ReadSelection"/>, for a name that must refer to one object.</summary>
    /// <exception cref="CommandException">The name is invalid here, or <c>-A</c> leaves its namespace open.</exception>
    public NameSelection? ReadSubject(ParseResult parsed, INameSymbol symbol) => ReadSelection(parsed, symbol) switch
    {
        { Name: not null, KindError: null } selection => selection with { Name = ReadName(parsed, symbol) },
        var selection => selection,
    };

    private EndpointName? Read(ParseResult parsed, INameSymbol symbol, NameKinds? kinds) => symbol.TextOf(parsed) is { } text
        ? (symbol.Syntax with { Kinds = kinds ?? symbol.Syntax.Kinds }).Parse(text, IsAll ? EndpointName.AnyNamespace : Name)
        : null;
}
