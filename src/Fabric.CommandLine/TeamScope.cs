using System.Globalization;
using Fabric.Messages;

namespace Fabric.CommandLine;

/// <summary>What a team (a namespace-scoped user) may see. A server sets it for the command that it runs on that user's behalf.</summary>
/// <param name="Since">The namespace's creation. Earlier history belongs to a predecessor with the same name.</param>
/// <param name="MaxRange">The longest time range that one query may cover.</param>
public sealed record TeamScope(string Namespace, DateTimeOffset Since, TimeSpan MaxRange)
{
    public const string Variable = "FABRIC_TEAM";

    /// <summary>The file in the command's temporary folder that receives errors which are hidden from the team.</summary>
    public const string ErrorFile = "errors.log";

    /// <summary>Replaces an error whose text may quote another namespace's data.</summary>
    public const string HiddenError = "its history can't be read; the cluster's administrators can see why";

    /// <summary>Slack for the range limit, because a relative time is parsed shortly before the range is checked.</summary>
    private static readonly TimeSpan s_tolerance = TimeSpan.FromMinutes(1);

    /// <returns>Null if this process may show the whole cluster.</returns>
    /// <exception cref="CommandException">The variable is invalid.</exception>
    public static TeamScope? FromEnvironment() => Environment.GetEnvironmentVariable(Variable)?.Split(',') switch
    {
        null => null,
        [{ Length: > 0 } ns, var since, var range] when DateTimeOffset.TryParse(since, CultureInfo.InvariantCulture, out var created)
            && TimeSpan.TryParse(range, CultureInfo.InvariantCulture, out var max) => new TeamScope(ns, created, max),
        _ => throw new CommandException(ExitCode.Usage, $"the environment variable {Variable} is invalid: unset it"),
    };

    /// <summary>The value of <see cref="Variable"/>.</summary>
    public string ToVariable() => $"{Namespace},{Since:O},{MaxRange:c}";

    /// <summary>Whether the object NAMESPACE/NAME is the team's.</summary>
    public bool Owns(string? key) => key?.StartsWith($"{Namespace}/", StringComparison.Ordinal) == true;

    /// <summary>Redacts a result's "as of" details: the name of an unreadable event is hidden.</summary>
    public static AsOfInfo? RedactAsOf(AsOfInfo? asOf) => asOf is null ? null
        : new AsOfInfo(asOf.Time, asOf.Ordering, asOf.Journal, asOf.Gap, asOf.StoppedAt is null ? null : "an event of a newer version");

    /// <summary>The start of the part of a time range that the team may see.</summary>
    /// <exception cref="CommandException">The range is too long, or ends before the namespace was created.</exception>
    public DateTimeOffset ClampStart(DateTimeOffset since, DateTimeOffset until)
    {
        if (until - since > MaxRange + s_tolerance)
            throw new CommandException(ExitCode.Usage, $"a query may cover at most {MaxRange.TotalHours:0} hours: choose a later --since, or add --until");
        if (until < Since)
            throw new CommandException(ExitCode.Usage, $"namespace {Namespace} was created at {Rfc3339TimeConverter.Text(Since)}: query a later time");
        return since > Since ? since : Since;
    }
}
