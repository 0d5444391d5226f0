using System.Collections.Immutable;

namespace Fabric.Messages;

/// <summary>The admin socket's answer to a request that failed, with an HTTP status other than 200.</summary>
/// <param name="Error">What is wrong and what to do, for people.</param>
/// <param name="Parameter">The query parameter that is wrong; null if none is.</param>
/// <param name="Value">The value that the parameter had.</param>
/// <param name="Allowed">The values that the parameter may have; for an unknown path or parameter, the existing ones.</param>
public sealed record AdminError(string Error, string? Parameter, string? Value, ImmutableArray<string> Allowed);

/// <summary>The answer to an operation, sent once its change is stored.</summary>
/// <param name="Node">The node that answers.</param>
/// <param name="Done">What was done, for people; also set when there was nothing left to do.</param>
public sealed record OperationAnswer(DateTimeOffset At, NodeName Node, string Done);

/// <summary>Stands in the place of an answer that did not come.</summary>
public sealed record SilentNode(NodeName Node, string Error);
