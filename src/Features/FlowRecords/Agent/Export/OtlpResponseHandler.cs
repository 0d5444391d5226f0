using System.Net;
using Google.Protobuf;

namespace Fabric.FlowRecords.Agent;

/// <summary>Captures the result of the exporter's request, which the SDK does not expose, and interprets it by the OTLP/HTTP specification.</summary>
internal sealed class OtlpResponseHandler(TimeProvider time) : DelegatingHandler(new SocketsHttpHandler { PooledConnectionLifetime = TimeSpan.FromMinutes(5) })
{
    private const int MaxResponseBytes = 64 * 1024, MaxMessageLength = 200;

    private static readonly TimeSpan s_timeout = TimeSpan.FromSeconds(10), s_maxRetryAfter = TimeSpan.FromHours(1);

    private volatile PendingBatch? _pending;

    /// <summary>Waits for the collector's answer to the request that <paramref name="export"/> starts. Throws as <see cref="IFlowSink.SendAsync"/>.</summary>
    public async Task ExportAndWaitAsync(int records, Action export, CancellationToken cancellationToken)
    {
        using var abort = new CancellationTokenSource();
        var pending = _pending = new PendingBatch(records, abort.Token);
        var response = pending.Failure.Task.WaitAsync(s_timeout, time, cancellationToken);
        try
        {
            export();
            if (await response is { } failure)
                throw failure;
        }
        catch (TimeoutException)
        {
            throw new IOException($"the collector did not answer within {s_timeout.TotalSeconds} s");
        }
        finally
        {
            // The SDK has one thread for requests, which the next batch needs.
            abort.Cancel();
        }
    }

    protected override HttpResponseMessage Send(HttpRequestMessage request, CancellationToken cancellationToken) =>
        SendAsync(request, cancellationToken).GetAwaiter().GetResult();

    protected override async Task<HttpResponseMessage> SendAsync(HttpRequestMessage request, CancellationToken cancellationToken)
    {
        var pending = _pending ?? throw new InvalidOperationException("the exporter sends a request without a batch");
        using var abort = CancellationTokenSource.CreateLinkedTokenSource(cancellationToken, pending.Aborted);
        try
        {
            using var response = await base.SendAsync(request, abort.Token).ConfigureAwait(false);
            var body = new byte[MaxResponseBytes];
            var stream = await response.Content.ReadAsStreamAsync(abort.Token).ConfigureAwait(false);
            var length = await stream.ReadAtLeastAsync(body, body.Length, throwOnEndOfStream: false, abort.Token).ConfigureAwait(false);
            pending.Failure.TrySetResult(FailureOf(response, ByteString.CopyFrom(body, 0, length), pending.Records));
            return new HttpResponseMessage(response.StatusCode);
        }
        catch (Exception e) when (e is HttpRequestException or IOException)
        {
            pending.Failure.TrySetResult(new IOException(e.Message, e));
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

    /// <summary>Reads the collector's error message. The text is the second field both of a Status and of an ExportLogsPartialSuccess.</summary>
    private static string ReadReason(ByteString message) => Field(message, 2).Bytes.ToStringUtf8() is { Length: > 0 } text
        ? $": {text[..Math.Min(text.Length, MaxMessageLength)]}" : "";

    private static Exception? FailureOf(HttpResponseMessage response, ByteString body, int records)
    {
        body = response.Content.Headers.ContentType?.MediaType == "application/x-protobuf" ? body : ByteString.Empty;
        if (response.IsSuccessStatusCode)
        {
            var partial = Field(body, 1).Bytes;
            return Field(partial, 1).Number is > 0 and var rejected
                ? new RecordsRefusedException($"the collector has rejected some records{ReadReason(partial)}", Math.Min(rejected, records)) : null;
        }
        var message = $"the collector answers with HTTP status {(int)response.StatusCode}{ReadReason(body)}";
        return response.StatusCode
            is HttpStatusCode.TooManyRequests or HttpStatusCode.BadGateway or HttpStatusCode.ServiceUnavailable or HttpStatusCode.GatewayTimeout
            ? new RetryAfterException(message, RetryAfter(response)) : new RecordsRefusedException(message, records);
    }

    private sealed record PendingBatch(int Records, CancellationToken Aborted)
    {
        /// <summary>Its result is null if the collector accepted all records.</summary>
        public TaskCompletionSource<Exception?> Failure { get; } = new(TaskCreationOptions.RunContinuationsAsynchronously);
    }
}
