using System.Buffers.Binary;
using System.Collections.Immutable;
using System.Text;

namespace Fabric.Diagnosis.Agent;

/// <summary>Tells a protocol, or a server's error, from the first bytes of a segment. Its results have only numbers and words of this file. Pure.</summary>
internal static class PayloadClassifier
{
    private const byte ChangeCipherSpec = 20, Alert = 21, Handshake = 22, ApplicationData = 23;
    private const int RecordHeaderBytes = 5;

    /// <summary>In TLS 1.3, two bytes of alert, their content type and the tag of 16 bytes.</summary>
    private const int EncryptedAlertBytes = 19;

    private static readonly string[] s_methods = ["GET ", "POST ", "PUT ", "HEAD ", "DELETE ", "PATCH ", "OPTIONS ", "CONNECT ", "PRI * HTTP/2"];

    private static readonly (string Prefix, string Code)[] s_redisErrors =
    [
        ("-ERR max number of clients", "max number of clients reached"), ("-NOAUTH", "NOAUTH"), ("-WRONGPASS", "WRONGPASS"),
        ("-DENIED", "DENIED (protected mode)"),
        ("-READONLY", "READONLY"), ("-LOADING", "LOADING"), ("-CLUSTERDOWN", "CLUSTERDOWN"), ("-MISCONF", "MISCONF"), ("-OOM", "OOM"),
    ];

    public static Payload OfRequest(ReadOnlySpan<byte> bytes) => bytes is [Handshake, 3, ..] ? new(PayloadClass.Tls)
        : bytes.StartsWith("SSH-"u8) ? new(PayloadClass.Ssh)
        : Start(bytes) is var text && s_methods.Any(method => text.StartsWith(method, StringComparison.Ordinal)) ? new(PayloadClass.Http)
        : new(PayloadClass.Other);

    public static Payload OfReply(ReadOnlySpan<byte> bytes) => bytes switch
    {
        [Handshake, 3, ..] => new(PayloadClass.Tls),
        _ when AlertIn(bytes) is { } alert => alert,
        _ when bytes.StartsWith("HTTP/1."u8) && bytes.Length >= 12 && ushort.TryParse(bytes[9..12], out var status) => new(PayloadClass.Http, $"{status}"),
        _ when bytes.StartsWith("SSH-"u8) => new(PayloadClass.Ssh),
        _ => ErrorOfPostgres(bytes) ?? ErrorOfMySql(bytes) ?? ErrorOfRedis(bytes) ?? new(PayloadClass.Other),
    };

    /// <summary>The alert that is the first TLS record of a segment, apart from ChangeCipherSpec; null if there is none, or it only closes.</summary>
    public static Payload? AlertIn(ReadOnlySpan<byte> bytes) => WithoutChangeCipherSpec(bytes) switch
    {
        [Alert, 3, _, 0, 2, _, not 0 and var code, ..] => new(PayloadClass.TlsAlert, NameOfAlert(code)),
        [ApplicationData, 3, 3, 0, EncryptedAlertBytes, ..] => new(PayloadClass.TlsAlert),
        _ => null,
    };

    /// <summary>
    /// Whether a client's segment after the server's hello continues the handshake with its keys, which it does only if it trusts the server.
    /// </summary>
    public static bool FinishesTls(ReadOnlySpan<byte> bytes) =>
        WithoutChangeCipherSpec(bytes) is [ApplicationData, 3, ..] or [Handshake, 3, _, _, _, not 1, ..] && AlertIn(bytes) is null;

    private static ReadOnlySpan<byte> WithoutChangeCipherSpec(ReadOnlySpan<byte> bytes) =>
        bytes is [ChangeCipherSpec, 3, _, 0, 1, _, ..] ? bytes[(RecordHeaderBytes + 1)..] : bytes;

    private static string Start(ReadOnlySpan<byte> bytes) => Encoding.ASCII.GetString(bytes[..Math.Min(bytes.Length, 32)]);

    /// <summary>RFC 8446, section 6.</summary>
    private static string NameOfAlert(byte code) => code switch
    {
        40 => "handshake_failure",
        42 => "bad_certificate",
        44 => "certificate_revoked",
        45 => "certificate_expired",
        46 => "certificate_unknown",
        48 => "unknown_ca",
        70 => "protocol_version",
        71 => "insufficient_security",
        80 => "internal_error",
        112 => "unrecognized_name",
        116 => "certificate_required",
        120 => "no_application_protocol",
        _ => $"{code}",
    };

    /// <summary>A fatal ErrorResponse, which may follow AuthenticationOk (PostgreSQL's manual, "Message Formats" and "Error Codes").</summary>
    private static Payload? ErrorOfPostgres(ReadOnlySpan<byte> bytes)
    {
        var message = bytes is [(byte)'R', 0, 0, 0, 8, _, _, _, _, ..] ? bytes[9..] : bytes;
        var field = message is [(byte)'E', 0, 0, ..] && message.IndexOf("FATAL\0"u8) > 0 ? message.IndexOf("\0C"u8) : -1;
        if (field < 0 || message.Length < field + 7 || Start(message.Slice(field + 2, 5)) is var code && !code.All(char.IsAsciiLetterOrDigit))
            return null;
        return new(PayloadClass.PostgresError, code switch
        {
            "53300" => "53300 (too many connections)",
            "28P01" => "28P01 (wrong password)",
            "28000" => "28000 (not authorized, as by pg_hba.conf)",
            "3D000" => "3D000 (no such database)",
            "57P03" => "57P03 (starting or stopping)",
            _ => code,
        });
    }

    /// <summary>An ERR_Packet in place of the greeting, or in answer to the login.</summary>
    private static Payload? ErrorOfMySql(ReadOnlySpan<byte> bytes) => bytes is not [_, _, 0, <= 4, 0xff, _, _, ..] ? null
        : BinaryPrimitives.ReadUInt16LittleEndian(bytes[5..]) switch
        {
            1040 => new(PayloadClass.MySqlError, "1040 (too many connections)"),
            1045 => new(PayloadClass.MySqlError, "1045 (access denied)"),
            1049 => new(PayloadClass.MySqlError, "1049 (no such database)"),
            1129 => new(PayloadClass.MySqlError, "1129 (host blocked after connection errors)"),
            1130 => new(PayloadClass.MySqlError, "1130 (host not allowed)"),
            _ => null,
        };

    private static Payload? ErrorOfRedis(ReadOnlySpan<byte> bytes) =>
        Start(bytes) is var text && s_redisErrors.FirstOrDefault(error => text.StartsWith(error.Prefix, StringComparison.Ordinal)).Code is { } code
            ? new(PayloadClass.RedisError, code) : null;
}
