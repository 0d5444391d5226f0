using System.Text.Json.Serialization;
using Fabric.History;
using Fabric.Messages;

namespace Fabric.Cli;

/// <summary>JSON serialization of the results that the CLI computes itself, with the same conventions as the agent's admin API.</summary>
[JsonSourceGenerationOptions(
    PropertyNamingPolicy = JsonKnownNamingPolicy.CamelCase,
    Converters = [typeof(Rfc3339TimeConverter)])]
[JsonSerializable(typeof(JournalInfo))]
[JsonSerializable(typeof(JournalVerdict))]
[JsonSerializable(typeof(BundleMade))]
[JsonSerializable(typeof(BundleOpened))]
[JsonSerializable(typeof(OperationAnswer))]
[JsonSerializable(typeof(ReplayStep))]
[JsonSerializable(typeof(ReplaySummary))]
[JsonSerializable(typeof(ScratchMade))]
[JsonSerializable(typeof(FlowsExplained))]
[JsonSerializable(typeof(PortsExplained))]
[JsonSerializable(typeof(AddressExplained))]
[JsonSerializable(typeof(AddressHeld))]
[JsonSerializable(typeof(TimelineShown))]
[JsonSerializable(typeof(TraceAnswer))]
[JsonSerializable(typeof(CheckReport))]
[JsonSerializable(typeof(SupportBundleMade))]
internal sealed partial class DiagnosticsJson : JsonSerializerContext;
