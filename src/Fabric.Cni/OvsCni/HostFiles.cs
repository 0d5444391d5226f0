using System.Text;
using Fabric.Messages.Cni;

namespace Fabric.Cni;

/// <summary>The files that ovs-cni reads on the host. The agent can't access them, so this program passes their contents along.</summary>
internal static unsafe class HostFiles
{
    private const int MaxFileBytes = 64 * 1024;

    /// <summary>Adds the contents of the relevant existing files to the configuration. Other plugins' configurations are returned unchanged.</summary>
    public static byte[] EmbedInConfig(byte[] stdin)
    {
        var type = TopLevelJson.String(stdin, "type");
        var start = Array.IndexOf(stdin, (byte)'{') + 1;
        if (type is not ("ovs" or "ovs-mirror-producer" or "ovs-mirror-consumer") || start == 0)
            return stdin;
        var members = new StringBuilder();
        string?[] paths = [TopLevelJson.String(stdin, "configuration_path"), "/etc/kubernetes/cni/net.d/ovs.d/ovs.conf", "/etc/cni/net.d/ovs.d/ovs.conf"];
        foreach (var path in paths)
        {
            if (Read(path) is not { } text)
                continue;
            Append(members, CniProtocol.OvsCniDefaultsKey, text);
            Append(members, CniProtocol.OvsCniDefaultsPathKey, path);
            break;
        }
        if (type == "ovs")
            Append(members, CniProtocol.DeviceInfoKey, Read(TopLevelJson.String(TopLevelJson.Object(stdin, "runtimeConfig"), "CNIDeviceInfoFile")));
        return members.Length == 0 ? stdin : [.. stdin.AsSpan(0, start), .. Encoding.UTF8.GetBytes(members.ToString()), .. stdin.AsSpan(start)];
    }

    private static void Append(StringBuilder members, string key, string? text)
    {
        if (text is null)
            return;
        members.Append('"').Append(key).Append("\":\"");
        foreach (var c in text)
        {
            if (c is '"' or '\\')
                members.Append('\\').Append(c);
            else if (c < ' ')
                members.Append("\\u00").Append(((int)c).ToString("x2", null));
            else
                members.Append(c);
        }
        members.Append("\",");
    }

    /// <summary>The file's text; null if there is none that can be read.</summary>
    private static string? Read(string? path)
    {
        if (path is null or "")
            return null;
        fixed (byte* start = Encoding.UTF8.GetBytes(path + '\0'))
        {
            var descriptor = Libc.Open(start, Libc.ReadOnly | Libc.CloseOnExec | Libc.NonBlocking);
            if (descriptor < 0)
                return null;
            var bytes = Descriptors.ReadAll(descriptor, MaxFileBytes, out _);
            _ = Libc.Close(descriptor);
            return bytes is null ? null : Encoding.UTF8.GetString(bytes);
        }
    }
}
