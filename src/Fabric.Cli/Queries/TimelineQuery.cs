using System.Collections.Immutable;
using Fabric.CommandLine;
using Fabric.History;
using Fabric.Messages;

namespace Fabric.Cli;

/// <summary>Reads from the journal how long each step of a pod's CNI ADD and DEL took.</summary>
internal static class TimelineQuery
{
    /// <param name="pod">NAMESPACE/NAME, or a container's id.</param>
    /// <exception cref="CommandException">The journal knows no such attachment.</exception>
    public static async Task<ImmutableArray<TimelineAttempt>> ForPodAsync(NodeHistory history, string pod, CancellationToken cancellationToken)
    {
        var attachments = await new AttachmentFinder(history).FindAsync(pod, cancellationToken);
        var runs = await ReadRunsAsync(history, attachments, cancellationToken);
        return runs.IsEmpty
            ? throw new CommandException(ExitCode.Failure, $"the journal knows no attachment of '{pod}': give NAMESPACE/NAME or a container's id")
            : runs;
    }

    /// <exception cref="CommandException">The journal knows nothing of that request.</exception>
    public static async Task<ImmutableArray<TimelineAttempt>> ForRequestAsync(
        NodeHistory history, CorrelationId request, CancellationToken cancellationToken)
    {
        var runs = await ReadRunsAsync(history, await new Timelines(history).FindAttachmentsAsync(request, cancellationToken), cancellationToken);
        runs = [.. runs.Where(r => r.Correlation == request)];
        return runs.IsEmpty
            ? throw new CommandException(ExitCode.Failure, $"the journal has no attachment or detachment of request {request}: "
                + "either the request was rejected at once (see its CNI error), or it is older than the journal's retention")
            : runs;
    }

    private static async Task<ImmutableArray<TimelineAttempt>> ReadRunsAsync(
        NodeHistory history, ImmutableArray<AttachmentId> attachments, CancellationToken cancellationToken)
    {
        var timelines = new Timelines(history);
        var runs = new List<TimelineAttempt>();
        foreach (var attachment in attachments)
            runs.AddRange(await timelines.ListAttemptsAsync(attachment, cancellationToken));
        return [.. runs.OrderBy(r => r.Stages[0].Ordering)];
    }
}
