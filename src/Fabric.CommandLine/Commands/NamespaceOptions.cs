using System.CommandLine;

namespace Fabric.CommandLine.Commands;

/// <summary>What a command does with its namespace, besides looking up unqualified names there.</summary>
public enum NamespaceUse
{
    /// <summary>Nothing: the command always needs a name.</summary>
    Names,

    /// <summary>Without a name, the command covers the namespace, or with <c>-A</c> the cluster.</summary>
    Query,

    /// <summary>The command lists all namespaces, unless <c>-n</c> selects one.</summary>
    Filter,

    /// <summary>The command reads or writes manifests, which need one namespace.</summary>
    Manifests,
}

/// <summary>
/// <c>-n</c> and <c>-A</c> with kubectl's meaning. <c>kubectl fabric</c> passes the namespace of kubectl's context to every command that has these options.
/// </summary>
public sealed class NamespaceOptions
{
    /// <summary>The hidden option in which the kubectl plugin passes the namespace of kubectl's current context.</summary>
    public const string ContextOption = "--default-namespace";

    /// <summary>The namespace if neither an option nor kubectl's context names one.</summary>
    public const string DefaultNamespace = "default";

    private readonly CommonOptions _common;
    private readonly NamespaceUse _use;
    private readonly Option<string?> _namespace;
    private readonly Option<bool> _all;
    private readonly Context _context;

    public NamespaceOptions(CommonOptions common, NamespaceUse use)
    {
        (_common, _use, _context) = (common, use, new Context(this) { Hidden = true });
        _namespace = new Option<string?>("--namespace", "-n")
        {
            HelpName = "NAME",
            Description = use switch
            {
                NamespaceUse.Names => "The namespace of unqualified names. Default: kubectl's current namespace",
                NamespaceUse.Query => "The namespace to query, and that of unqualified names. Default: kubectl's current namespace",
                NamespaceUse.Filter => "Show only this namespace, and look up unqualified names there",
                _ => "The namespace of the objects, unless they specify one. Default: kubectl's current namespace",
            },
        };
        // A command that can't cover all namespaces still parses -A, so that its error can say what to write instead.
        _all = new Option<bool>("--all-namespaces", "-A")
        {
            Description = use == NamespaceUse.Filter ? "Show all namespaces, and match an unqualified name in each" : "Query all namespaces",
            Hidden = use is NamespaceUse.Names or NamespaceUse.Manifests,
        };
    }

    /// <returns>Null if the command does not have these options.</returns>
    public static NamespaceOptions? Of(Command command) => command.Options.OfType<Context>().SingleOrDefault()?.Owner;

    /// <summary>Whether the meaning of a command line depends on kubectl's current namespace.</summary>
    public static bool NeedsContext(ParseResult parsed)
    {
        var command = parsed.CommandResult.Command;
        if (parsed.Errors.Count > 0 || Of(command) is not { } options || parsed.GetValue(options._namespace) is not null || parsed.GetValue(options._all))
            return false;
        var given = command.Arguments.Concat<Symbol>(command.Options).OfType<INameSymbol>().Where(symbol => symbol.TextOf(parsed) is not null).ToList();
        if (given.Count == 0)
            return options._use is NamespaceUse.Query or NamespaceUse.Manifests;
        var texts =
            from symbol in given
            let text = symbol.TextOf(parsed)!
            where symbol is not NameOption { SearchesAllNamespaces: true } || text.Contains('/', StringComparison.Ordinal)
            select text;
        var names = texts.Where(EndpointName.IsValid).Select(text => EndpointName.Parse(text, "")).Where(name => name.Kind != EndpointKind.Address);
        // A destination defaults to the namespace of the source, so only the first name counts.
        return options._use == NamespaceUse.Filter
            ? names.Any(name => name is { Namespace: "", Kind: not (EndpointKind.Node or EndpointKind.Domain) })
            : names.FirstOrDefault(name => name.Kind != EndpointKind.Node) is { Namespace: "" };
    }

    public void AddTo(Command command)
    {
        command.Add(_namespace);
        command.Add(_all);
        command.Add(_context);
    }

    /// <summary>Reads the options. A team (a namespace-scoped user) always gets its own namespace.</summary>
    /// <exception cref="CommandException">The value is not a namespace's name, or the command needs a single namespace.</exception>
    public NamespaceScope Read(ParseResult parsed)
    {
        if (_common.Team is { } team)
            return new NamespaceScope(team.Namespace, IsExplicit: true);
        var current = parsed.GetValue(_context) ?? DefaultNamespace;
        // As in kubectl, -A overrides -n, and an empty -n is ignored.
        if (parsed.GetValue(_all))
        {
            return _use != NamespaceUse.Manifests
                ? new NamespaceScope(current, IsExplicit: false) { IsAll = true }
                : throw new CommandException(ExitCode.Usage, "this command needs one namespace for its objects: use -n instead of -A");
        }
        return parsed.GetValue(_namespace) switch
        {
            null or "" => new NamespaceScope(current, IsExplicit: false),
            var given when EndpointName.NamePattern().IsMatch(given) => new NamespaceScope(given, IsExplicit: true),
            var given => throw new CommandException(ExitCode.Usage, $"--namespace '{given}' is not a namespace's name: write one such as shop"),
        };
    }

    private sealed class Context(NamespaceOptions owner) : Option<string?>(ContextOption)
    {
        public NamespaceOptions Owner => owner;
    }
}
