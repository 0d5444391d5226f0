namespace Fabric.Remoting;

/// <summary>The messages of the request and response protocol between agents.</summary>
internal abstract record RemoteMessage
{
    private RemoteMessage()
    {
    }

    /// <param name="Text">The request, which only the receiving agent's handler interprets.</param>
    public sealed record Request(string Text) : RemoteMessage;

    /// <summary>Requests the next part of the response. No part is sent unrequested.</summary>
    /// <param name="ResponseId">The response id, from the first part.</param>
    public sealed record Pull(long ResponseId) : RemoteMessage;

    /// <summary>Cancels the response.</summary>
    public sealed record Cancel(long ResponseId) : RemoteMessage;

    /// <param name="Status">The HTTP status code. It is the same in all parts with data, unless the response is aborted.</param>
    public sealed record Part(long ResponseId, int Status, bool IsLast, ReadOnlyMemory<byte> Data) : RemoteMessage;
}
