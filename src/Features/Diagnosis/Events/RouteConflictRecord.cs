using System.Collections.Immutable;
using Fabric.Messages;

namespace Fabric.Diagnosis;

/// <summary>The routes and routing rules of other programs that divert pods' packets on a node, from a given time until the next record.</summary>
public sealed record RouteConflictRecord(DateTimeOffset At, ImmutableArray<DivertedRange> Ranges);

/// <summary>Pod addresses whose packets don't get through the node's host network.</summary>
/// <param name="Culprit">The route or rule, and its owner.</param>
/// <param name="Remedy">An imperative.</param>
public sealed record DivertedRange(Cidr Addresses, string Culprit, string Remedy);
