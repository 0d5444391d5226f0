using System.Text.Json;

namespace Fabric.Ovs.Ovsdb;

/// <summary>The messages for the event loop of an <see cref="OvsdbConnection"/>.</summary>
internal abstract record OvsdbInput
{
    internal sealed record Request(
        long Id,
        string Method,
        ReadOnlyMemory<byte> Message,
        TaskCompletionSource<Reply<JsonElement>> Done) : OvsdbInput;

    internal sealed record Abandon(long Id) : OvsdbInput;

    internal sealed record Received(OvsdbSession Session, JsonElement Message) : OvsdbInput;

    internal sealed record Connected(OvsdbSession Session) : OvsdbInput;

    internal sealed record Lost(OvsdbSession Session, Exception Cause) : OvsdbInput;

    internal sealed record StartMonitor(OvsdbMonitor Monitor) : OvsdbInput;

    internal sealed record StopMonitor(OvsdbMonitor Monitor) : OvsdbInput;

    internal sealed record Tick : OvsdbInput;
}

/// <summary>
/// A result or a failure as a value, so that an abandoned reply is not an unobserved exception.
/// </summary>
internal readonly record struct Reply<T>(T? Result, OvsdbException? Failure)
{
    internal T OrThrow() => Failure is null ? Result! : throw Failure;
}
