namespace Fabric.CommandLine.Commands;

/// <summary>The name by which a list is filtered.</summary>
/// <param name="Text">As the user wrote it.</param>
/// <param name="Name">Null if the text is something that only this command knows, such as a policy or a DNS pattern.</param>
public sealed record NameSelection(string Text, EndpointName? Name)
{
    /// <summary>Set if the name's prefix is a kind that the command does not accept.</summary>
    /// <remarks>The prefix is then read as a namespace. If that finds nothing, the command throws this.</remarks>
    public CommandException? KindError { get; init; }

    /// <summary>Whether the name is read as a workload's. That is tried only if it matches nothing else.</summary>
    public bool IsWorkload { get; init; }

    /// <param name="key">NAMESPACE/NAME.</param>
    public bool MatchesPod(string? key) => IsWorkload ? Name?.HasPod(key) == true : key == Text || Name?.IsPod(key) == true;

    /// <param name="key">NAMESPACE/NAME.</param>
    public bool MatchesService(string key) => key == Text || Name is { Kind: EndpointKind.Any or EndpointKind.Service } && Name.HasKey(key);
}

/// <summary>Lets a <see cref="StateCommand{T}"/> take a name, <c>-n</c> and <c>-A</c>.</summary>
/// <param name="ByName">Keeps the part of a result that the name selects.</param>
/// <param name="ByNamespace">Keeps the part that belongs to a namespace, and that a team (a namespace-scoped user) may see.</param>
public sealed record StateFilter<T>(NameArgument Name, Func<T, NameSelection, T> ByName, Func<T, TeamScope, T> ByNamespace, Predicate<T> IsEmpty)
{
    /// <summary>Set if each node knows only its own pods, so that a namespace or a workload needs several nodes. Printed if none has anything.</summary>
    public string? EmptyOnAllNodes { get; init; }

    /// <summary>Whether a node is listed among several although its result is empty.</summary>
    public Predicate<T> HasNotes { get; init; } = _ => false;
}
