using System.CommandLine;

namespace Fabric.CommandLine.Commands;

/// <summary>What an argument or an option names. Its help and its errors are derived from this.</summary>
/// <param name="Label">The argument or option, as an error names it.</param>
/// <param name="Others">What it accepts besides the kinds, such as "a container's id". The command recognizes these itself.</param>
public sealed record NameSyntax(string Label, NameKinds Kinds, params string[] Others)
{
    /// <summary>As in "a pod (shop/web-0) or a container's id".</summary>
    public string Forms => Kinds.Describe(Others);

    /// <param name="ns">The namespace of an unqualified name.</param>
    /// <exception cref="CommandException">The text is no name, or one of another kind.</exception>
    public EndpointName Parse(string text, string ns)
    {
        var name = EndpointName.TryParse(text, ns) ?? throw new CommandException(ExitCode.Usage, $"'{text}' is not {Forms}");
        // A static pod's name ends with its node's, which may have dots.
        if (name.Kind == EndpointKind.Domain && !Kinds.HasFlag(NameKinds.Domain) && Kinds.HasFlag(NameKinds.Pod) && name.Port is null)
            return name with { Kind = EndpointKind.Pod };
        if ((name.PossibleKinds & Kinds) == NameKinds.None)
            throw WrongKind(text, name);
        return name.Port is null || Kinds.HasFlag(NameKinds.Port) ? name
            : throw new CommandException(ExitCode.Usage, $"{Label} '{text}' can't have a port: name {Forms}");
    }

    /// <summary>
    /// The error to report if nothing has a name such as <c>services/web-0</c>. Its kind is not accepted, but a namespace may be named like a kind.
    /// </summary>
    /// <returns>Null if the name is acceptable as it stands, or can't be read in that way.</returns>
    internal CommandException? KindErrorOf(string text) =>
        EndpointName.TryParse(text, "") is { KindPrefix: not null, Port: null } name && (name.PossibleKinds & Kinds) == NameKinds.None
        && (Kinds & (NameKinds.Pod | NameKinds.Service)) != NameKinds.None
            ? WrongKind(text, name)
            : null;

    private CommandException WrongKind(string text, EndpointName name) => new(ExitCode.Usage,
        name.Kind == EndpointKind.Any ? $"{Label} '{text}' is not {Forms}" : $"{Label} '{text}' is {name.PossibleKinds.Noun()}: name {Forms}");

    /// <summary>Whether the text can only be one of <see cref="Others"/>. A word with dots counts too, because ids and policies may have them.</summary>
    internal bool IsOther(string text) => Others.Length > 0
        && (!EndpointName.IsValid(text) || !Kinds.HasFlag(NameKinds.Domain) && EndpointName.Parse(text, "").Kind == EndpointKind.Domain);

    internal string Describe(string purpose) => $"{purpose}: {Forms}{(Kinds.HasFlag(NameKinds.Port) ? ". It may end with :PORT" : "")}";
}

/// <summary>An argument or an option whose value is a name.</summary>
public interface INameSymbol
{
    NameSyntax Syntax { get; }

    /// <returns>The name as the user wrote it; null if it was not given.</returns>
    string? TextOf(ParseResult parsed);
}

/// <summary>An argument that names a pod, a workload, a Service, a node or an address. It is required, unless its arity is changed.</summary>
public sealed class NameArgument : Argument<string?>, INameSymbol
{
    /// <param name="purpose">The start of its help, such as "The source". The accepted forms follow.</param>
    public NameArgument(string name, string purpose, NameKinds kinds, params string[] others)
        : base(name)
    {
        Syntax = new NameSyntax(name, kinds, others);
        Description = Syntax.Describe(purpose);
        Arity = ArgumentArity.ExactlyOne;
    }

    public NameSyntax Syntax { get; }

    public string? TextOf(ParseResult parsed) => parsed.GetResult(this)?.Tokens is [.., var token] ? token.Value : null;
}

/// <summary>An option that names a pod, a workload, a Service or an address.</summary>
public sealed class NameOption : Option<string?>, INameSymbol
{
    /// <param name="purpose">The start of its help, such as "Show only these pods". The accepted forms follow.</param>
    public NameOption(string name, string purpose, NameKinds kinds, params string[] others)
        : base(name)
    {
        Syntax = new NameSyntax(name, kinds, others);
        Description = Syntax.Describe(purpose);
        HelpName = "NAME";
    }

    /// <summary>Whether a name with neither kind nor namespace matches in all namespaces, as it does with <c>-A</c>.</summary>
    public bool SearchesAllNamespaces { get; init; }

    public NameSyntax Syntax { get; }

    public string? TextOf(ParseResult parsed) => parsed.GetResult(this)?.Tokens is [.., var token] ? token.Value : null;
}
