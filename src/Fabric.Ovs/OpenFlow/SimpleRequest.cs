namespace Fabric.Ovs.OpenFlow;

/// <summary>
/// A request of one or more messages that ends with the reply to the last of them, and fails with the first error.
/// </summary>
/// <param name="firstXid">Xid of the first message.</param>
/// <param name="count">Number of messages.</param>
/// <param name="operation">The operation's name, for errors.</param>
/// <param name="changeAt">Returns the flow or group change in the message at an index, or null. It is named in errors.</param>
/// <param name="read">Reads a reply; returns whether it was the last part.</param>
internal sealed class SimpleRequest(
    uint firstXid, int count, string operation, Func<int, BridgeChange?>? changeAt, SimpleRequest.ReplyHandler? read)
    : PendingRequest(firstXid, count)
{
    private readonly TaskCompletionSource _done = new(TaskCreationOptions.RunContinuationsAsynchronously);
    private OpenFlowException? _error;

    internal delegate bool ReplyHandler(MessageType type, ReadOnlySpan<byte> body);

    internal Task Done => _done.Task;

    internal override bool OnMessage(MessageType type, uint xid, ReadOnlySpan<byte> body)
    {
        if (read is not null && !read(type, body)) return false;
        if (_error is null) _done.TrySetResult();
        else _done.TrySetException(_error);
        return true;
    }

    internal override bool OnError(uint xid, ushort type, ushort code)
    {
        var index = (int)unchecked(xid - FirstXid);
        var mod = changeAt?.Invoke(index);
        _error ??= new OpenFlowException(type, code, mod is null ? operation : $"{operation}: {mod}", mod);
        if (index != Count - 1) return false;

        // The reply to the last message would end the request. That message was refused, so there is no reply.
        _done.TrySetException(_error);
        return true;
    }

    internal override void Fail(OpenFlowException reason) => _done.TrySetException(reason);
}
