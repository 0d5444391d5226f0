using Fabric.Actors;

namespace Fabric.Cluster;

/// <summary>Sends a command at once if no other is in progress. All commands that arrive meanwhile share the next commit (group commit).</summary>
/// <remarks>Used on the event loop.</remarks>
internal sealed class CommandMerger(ClusterEntity entity)
{
    private readonly List<(BatchedCommand Command, TaskCompletionSource<AskResult?> Completion)> _waiting = [];
    private bool _isSending;

    public async Task<AskResult> AskAsync(BatchedCommand command)
    {
        var completion = new TaskCompletionSource<AskResult?>(TaskCreationOptions.RunContinuationsAsynchronously);
        _waiting.Add((command, completion));
        using var cancelled = command.CancellationToken.Register(() => completion.TrySetResult(null));
        if (!_isSending)
            _ = SendAsync();
        var result = await completion.Task;
        command.CancellationToken.ThrowIfCancellationRequested();
        return result!;
    }

    /// <remarks>It does not throw, and it outlives a cancelled caller, because the batch has other callers' commands too.</remarks>
    private async Task SendAsync()
    {
        _isSending = true;
        while (true)
        {
            _waiting.RemoveAll(entry => entry.Completion.Task.IsCompleted);
            if (_waiting.Count == 0)
                break;
            var batch = new CommandBatch([.. _waiting.Take(CommandBatch.MaxCommands).Select(entry => entry.Command)]);
            var result = await entity.AskAsync(batch, CancellationToken.None);
            var results = result is AskResult.Replied { Reply: CommandBatch.Reply reply } ? reply.Results : batch.Commands.Select(_ => result);
            foreach (var (index, each) in results.Index())
                _waiting[index].Completion.TrySetResult(each);
        }
        _isSending = false;
    }
}
