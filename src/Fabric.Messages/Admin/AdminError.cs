using System.Collections.Immutable;
using System.Text.Json.Serialization;

namespace Fabric.Messages;

/// <summary>The admin API's response to a request that failed, with an HTTP status other than 200.</summary>
/// <param name="Error">A human-readable description of the problem and its remedy.</param>
/// <param name="Parameter">The query parameter that is wrong; null if none is.</param>
/// <param name="Value">The value that the parameter had.</param>
/// <param name="Allowed">The values that the parameter may have; for an unknown path or parameter, the existing ones.</param>
public sealed record AdminError(string Error, string? Parameter, string? Value, ImmutableArray<string> Allowed);

/// <summary>The result of an operation, sent once its change is stored.</summary>
/// <param name="Node">The node that answers.</param>
/// <param name="Message">A human-readable description of the result. It is also set if nothing had to change.</param>
public sealed record AdminOperationResult(DateTimeOffset At, NodeName Node, [property: JsonPropertyName("done")] string Message);

/// <summary>Stands in for the result of a node that did not respond.</summary>
public sealed record UnresponsiveNode(NodeName Node, string Error);
