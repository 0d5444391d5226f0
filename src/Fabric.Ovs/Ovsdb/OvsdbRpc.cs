using System.Buffers;
using System.Collections.Immutable;
using System.Text.Json;

namespace Fabric.Ovs.Ovsdb;

/// <summary>Encodes and decodes the JSON-RPC messages of RFC 7047, section 4.</summary>
internal static class OvsdbRpc
{
    public static ImmutableArray<OvsdbResult> ReadResults(OvsdbTransaction transaction, JsonElement reply)
    {
        var operations = transaction.Operations;
        try
        {
            var results = ImmutableArray.CreateBuilder<OvsdbResult>(operations.Length);
            var index = 0;
            foreach (var result in reply.EnumerateArray())
            {
                // RFC 7047, section 4.1.3: one extra result means that every operation succeeded but the commit failed. After the first error, all
                // results are null.
                if (result.ValueKind is JsonValueKind.Object && result.TryGetProperty("error", out _))
                {
                    var text = index < operations.Length ? operations[index].ToString() : "commit";
                    throw ReadError(result, text, index);
                }

                if (index < operations.Length)
                    results.Add(OvsdbJson.ReadResult(result));
                index++;
            }

            if (results.Count < operations.Length)
                throw OvsdbJson.Malformed(reply, "list of results");
            return results.MoveToImmutable();
        }
        catch (Exception exception) when (exception is FormatException or InvalidOperationException)
        {
            throw new OvsdbException(
                OvsdbErrorCode.ProtocolViolation, "transact", exception.Message, inner: exception);
        }
    }

    public static OvsdbException ReadError(JsonElement error, string operation, int? index = null)
    {
        if (error.ValueKind is JsonValueKind.String)
            return OvsdbException.FromServer(error.GetString()!, "", operation, index);
        if (error.ValueKind is not JsonValueKind.Object)
            return OvsdbException.FromServer(error.GetRawText(), "", operation, index);
        var name = error.TryGetProperty("error", out var nameJson) ? nameJson.ToString() : error.GetRawText();
        var details = error.TryGetProperty("details", out var detailsJson) ? detailsJson.ToString() : "";
        return OvsdbException.FromServer(name, details, operation, index);
    }

    public static ReadOnlyMemory<byte> Encode(string method, long? id, Action<Utf8JsonWriter> writeParameters)
    {
        var buffer = new ArrayBufferWriter<byte>(512);
        using (var writer = new Utf8JsonWriter(buffer, OvsdbJson.WriterOptions))
        {
            writer.WriteStartObject();
            writer.WriteString("method", method);
            writer.WriteStartArray("params");
            writeParameters(writer);
            writer.WriteEndArray();
            if (id is { } number)
                writer.WriteNumber("id", number);
            else
                writer.WriteNull("id");
            writer.WriteEndObject();
        }

        return buffer.WrittenMemory;
    }

    public static ReadOnlyMemory<byte> EncodeEchoReply(JsonElement message, JsonElement parameters)
    {
        var buffer = new ArrayBufferWriter<byte>(128);
        using (var writer = new Utf8JsonWriter(buffer, OvsdbJson.WriterOptions))
        {
            writer.WriteStartObject();
            writer.WritePropertyName("result");
            parameters.WriteTo(writer);
            writer.WriteNull("error");
            writer.WritePropertyName("id");
            message.GetProperty("id").WriteTo(writer);
            writer.WriteEndObject();
        }

        return buffer.WrittenMemory;
    }
}
