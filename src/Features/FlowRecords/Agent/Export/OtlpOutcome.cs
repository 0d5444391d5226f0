using System.Net;
using Google.Protobuf;

namespace Fabric.FlowRecords.Agent;

/// <summary>Captures the result of the exporter's request, which the SDK does not expose, and interprets it by the OTLP/HTTP specification.</summary>
internal sealed class OtlpOutcome() : DelegatingHandler(new SocketsHttpHandler { PooledConnectionLifetime = TimeSpan.FromMinutes(5) })
{
    private const int MaxResponseBytes = 64 * 1024, MaxMessageLength = 200;

    private static readonly TimeSpan s_maxRetryAfter = TimeSpan.FromHours(1);

    private volatile Exception? _failure;
    private int _records;

    /// <summary>The exception for <see cref="IFlowSink.SendAsync"/> to throw; null if the collector accepted all records.</summary>
    public Exception? Failure => _failure;

    public void Begin(int records) => (_records, _failure) = (records, new IOException("the collector did not answer"));

    protected override HttpResponseMessage Send(HttpRequestMessage request, CancellationToken cancellationToken) =>
        SendAsync(request, cancellationToken).GetAwaiter().GetResult();

    protected override async Task<HttpResponseMessage> SendAsync(HttpRequestMessage request, CancellationToken cancellationToken)
    {
        try
        {
            using var response = await base.SendAsync(request, cancellationToken).ConfigureAwait(false);
            var body = new byte[MaxResponseBytes];
            var stream = await response.Content.ReadAsStreamAsync(cancellationToken).ConfigureAwait(false);
            var length = await stream.ReadAtLeastAsync(body, body.Length, throwOnEndOfStream: false, cancellationToken).ConfigureAwait(false);
            _failure = FailureOf(response, ByteString.CopyFrom(body, 0, length));
            return new HttpResponseMessage(response.StatusCode);
        }
        catch (HttpRequestException e)
        {
            _failure = new IOException(e.Message, e);
            throw;
        }
    }

    private static TimeSpan RetryAfter(HttpResponseMessage response) =>
        (response.Headers.RetryAfter?.Delta ?? response.Headers.RetryAfter?.Date - (response.Headers.Date ?? TimeProvider.System.GetUtcNow())) is { } delay
            ? delay < s_maxRetryAfter ? delay : s_maxRetryAfter : TimeSpan.Zero;

    /// <summary>A field of a protobuf message, as a number or as bytes. The SDK has no types for responses.</summary>
    private static (long Number, ByteString Bytes) Field(ByteString message, int number)
    {
        try
        {
            using var input = message.CreateCodedInput();
            for (uint tag; (tag = input.ReadTag()) != 0; input.SkipLastField())
            {
                if (tag == WireFormat.MakeTag(number, WireFormat.WireType.Varint))
                    return (input.ReadInt64(), ByteString.Empty);
                if (tag == WireFormat.MakeTag(number, WireFormat.WireType.LengthDelimited))
                    return (0, input.ReadBytes());
            }
        }
        catch (InvalidProtocolBufferException)
        {
            // A proxy may answer in another format.
        }
        return (0, ByteString.Empty);
    }

    /// <summary>The text is the second field both of a Status and of an ExportLogsPartialSuccess.</summary>
    private static string ReasonIn(ByteString message) => Field(message, 2).Bytes.ToStringUtf8() is { Length: > 0 } text
        ? $": {string.Concat(text.Take(MaxMessageLength).Select(letter => char.IsControl(letter) ? ' ' : letter))}" : "";

    private Exception? FailureOf(HttpResponseMessage response, ByteString body)
    {
        body = response.Content.Headers.ContentType?.MediaType == "application/x-protobuf" ? body : ByteString.Empty;
        if (response.IsSuccessStatusCode)
        {
            var partial = Field(body, 1).Bytes;
            return Field(partial, 1).Number is > 0 and var rejected
                ? new RecordsRefusedException($"the collector has rejected some records{ReasonIn(partial)}", Math.Min(rejected, _records)) : null;
        }
        var message = $"the collector answers with HTTP status {(int)response.StatusCode}{ReasonIn(body)}";
        return response.StatusCode
            is HttpStatusCode.TooManyRequests or HttpStatusCode.BadGateway or HttpStatusCode.ServiceUnavailable or HttpStatusCode.GatewayTimeout
            ? new RetryAfterException(message, RetryAfter(response)) : new RecordsRefusedException(message, _records);
    }
}
