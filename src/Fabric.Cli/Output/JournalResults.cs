using System.Collections.Immutable;
using Fabric.Actors;
using Fabric.History;

namespace Fabric.Cli;

/// <summary>The result of <c>fabric journal info</c>.</summary>
internal sealed record JournalInfo(string Path, JournalSummary Journal, ImmutableArray<HistoryGap> Gaps);

/// <summary>The result of <c>fabric journal check</c>.</summary>
internal sealed record JournalCheckResult(string Path, bool IsIntact, long Events, ImmutableArray<JournalFinding> Findings);

/// <summary>The result of <c>fabric journal export</c>.</summary>
internal sealed record JournalExportResult(string Bundle, long SizeBytes, long FirstOrdering, long LastOrdering, bool IsRedacted);

/// <summary>The result of <c>fabric journal import</c>.</summary>
internal sealed record JournalImportResult(string Path, ImmutableArray<JournalFinding> Findings);
