package odradek.junit;

/** A node of a cluster. */
public final class Node {
    private final Http http;
    private final int id;
    private final String bootstrapServers;

    Node(Http http, int id, String bootstrapServers) {
        this.http = http;
        this.id = id;
        this.bootstrapServers = bootstrapServers;
    }

    public int id() {
        return id;
    }

    /** Returns the address of this node alone, or null if it is only a controller. */
    public String bootstrapServers() {
        return bootstrapServers;
    }

    public boolean isRunning() {
        var nodes = http.route("GET /nodes").send();
        return nodes.list(node -> node.integer("id") == id && node.flag("isRunning")).contains(true);
    }

    /** Ends the node as kill -9 does. */
    public void kill() {
        http.route("POST /nodes/{id}/kill", id).send();
    }

    /** Stops the node after it has handed over its leadership. */
    public void stop() {
        http.route("POST /nodes/{id}/stop", id).send();
    }

    /** Starts the node again with its data and its port, and returns when it is in sync. */
    public void start() {
        http.route("POST /nodes/{id}/start", id).send();
    }

    /** Cuts the connections to the other nodes. Clients still reach the node. */
    public void isolate() {
        http.route("POST /nodes/{id}/isolate", id).send();
    }

    /** Ends the isolation of the node. */
    public void heal() {
        http.route("POST /nodes/{id}/heal", id).send();
    }

    /** Makes the broker stop fetching as a follower. It stays alive. */
    public void stall() {
        http.route("POST /nodes/{id}/stall", id).send();
    }

    /** Lets the broker fetch again. */
    public void release() {
        http.route("POST /nodes/{id}/release", id).send();
    }
}
