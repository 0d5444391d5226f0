using System.Text.Json.Serialization;
using Fabric.History;
using Fabric.Messages;

namespace Fabric.Cli;

/// <summary>JSON serialization of the results that the CLI computes itself, with the same conventions as the agent's admin API.</summary>
[JsonSourceGenerationOptions(
    PropertyNamingPolicy = JsonKnownNamingPolicy.CamelCase,
    Converters = [typeof(Rfc3339TimeConverter)])]
[JsonSerializable(typeof(JournalInfo))]
[JsonSerializable(typeof(JournalCheckResult))]
[JsonSerializable(typeof(JournalExportResult))]
[JsonSerializable(typeof(JournalImportResult))]
[JsonSerializable(typeof(AdminOperationResult))]
[JsonSerializable(typeof(ReplayStep))]
[JsonSerializable(typeof(ReplaySummary))]
[JsonSerializable(typeof(ScratchSwitchInfo))]
[JsonSerializable(typeof(ExplainFlowResult))]
[JsonSerializable(typeof(ExplainPortResult))]
[JsonSerializable(typeof(ExplainAddressResult))]
[JsonSerializable(typeof(IpHistoryResult))]
[JsonSerializable(typeof(PodTimelineResult))]
[JsonSerializable(typeof(TraceResult))]
[JsonSerializable(typeof(CheckReport))]
[JsonSerializable(typeof(SupportBundleResult))]
internal sealed partial class DiagnosticsJson : JsonSerializerContext;
