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
        var attempts = await ReadAttemptsAsync(history, attachments, cancellationToken);
        return attempts.IsEmpty
            ? throw new CommandException(ExitCode.Failure, $"the journal has no attachment of '{pod}': name a pod, a workload or a container's id")
            {
                IsNotFound = true,
            }
            : attempts;
    }

    /// <exception cref="CommandException">The journal knows nothing of that request.</exception>
    public static async Task<ImmutableArray<TimelineAttempt>> ForRequestAsync(
        NodeHistory history, CorrelationId request, CancellationToken cancellationToken)
    {
        var attempts = await ReadAttemptsAsync(history, await new Timelines(history).FindAttachmentsAsync(request, cancellationToken), cancellationToken);
        attempts = [.. attempts.Where(r => r.Correlation == request)];
        return attempts.IsEmpty
            ? throw new CommandException(ExitCode.Failure, $"the journal has no attachment or detachment of request {request}: "
                + "either the request was rejected at once (see its CNI error), or it is older than the journal's retention")
            : attempts;
    }

    private static async Task<ImmutableArray<TimelineAttempt>> ReadAttemptsAsync(
        NodeHistory history, ImmutableArray<AttachmentId> attachments, CancellationToken cancellationToken)
    {
        var timelines = new Timelines(history);
        var attempts = new List<TimelineAttempt>();
        foreach (var attachment in attachments)
            attempts.AddRange(await timelines.ListAttemptsAsync(attachment, cancellationToken));
        return [.. attempts.OrderBy(r => r.Stages[0].Ordering)];
    }
}
