using System.Globalization;
using System.Text;

namespace Fabric.Messages.Cni;

/// <summary>Writes the error object of CNI SPEC 1.1, section 5, without a JSON library, for the CNI binary and the agent.</summary>
public static class CniErrorJson
{
    /// <summary>
    /// One line of UTF-8 JSON, ended by a line feed: cniVersion, code, msg, and details unless empty. A version that
    /// Fabric doesn't speak is replaced by the newest that it does.
    /// </summary>
    public static byte[] Write(string? cniVersion, CniErrorCode code, string message, string details = "")
    {
        var json = new StringBuilder(128 + message.Length + details.Length);
        json.Append("{\"cniVersion\":\"")
            .Append(CniProtocol.IsSupported(cniVersion) ? cniVersion : CniProtocol.SupportedVersions[^1])
            .Append("\",\"code\":").Append(((int)code).ToString(CultureInfo.InvariantCulture))
            .Append(",\"msg\":");
        Quote(json, message);
        if (details.Length > 0)
            Quote(json.Append(",\"details\":"), details);
        return Encoding.UTF8.GetBytes(json.Append("}\n").ToString());
    }

    // The runtime decodes the text and copies it into logs and Events, so the decoded text must be printable too.
    private static void Quote(StringBuilder json, string text)
    {
        json.Append('"');
        foreach (var c in Printable.Escape(text))
        {
            if (c is '"' or '\\')
                json.Append('\\').Append(c);
            else
                json.Append(c);
        }
        json.Append('"');
    }
}
