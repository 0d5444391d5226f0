using System.Net;

namespace Fabric.Archive;

/// <summary>Thrown when the history server or its storage can't be reached, or refuses a request.</summary>
public sealed class ArchiveException(HttpStatusCode status, string message, Exception? inner = null) : Exception(message, inner)
{
    public HttpStatusCode Status => status;
}
